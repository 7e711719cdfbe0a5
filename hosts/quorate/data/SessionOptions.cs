using System.CommandLine;
using System.Globalization;
using System.Text;
using Quorate.Cli.Operator;

namespace Quorate.Cli.Data;

/// <summary>The options for the session of a command: the servers, the identities and the timeout.</summary>
internal sealed class SessionOptions
{
    private const string ServerVariable = "QUORATE_SERVER";
    private const string IdentityVariable = "QUORATE_AUTH";
    private const string LocalServer = "127.0.0.1:2181";
    private const int WaitSeconds = 10;

    private readonly Option<string> _server = new("--server", "-s")
    {
        Description = $"The servers, as in host:port,host:port/chroot. Without it, {ServerVariable} counts.",
        HelpName = "SERVERS",
        DefaultValueFactory =
            static _ => Environment.GetEnvironmentVariable(ServerVariable) is { Length: > 0 } servers ? servers : LocalServer,
    };

    private readonly Option<string?> _folder = new("--dir")
    {
        Description = "The data folder or the zoo.cfg of a server on this machine. You are its super user then, without a password.",
        HelpName = "PATH",
    };

    private readonly Option<string[]> _identities = new("--auth")
    {
        Description = $"An identity, as in digest:user:password. {IdentityVariable} can hold one, which other users cannot read.",
        HelpName = "SCHEME:CREDENTIAL",
    };

    private readonly Option<int> _wait = new("--wait")
    {
        Description = "How long to wait for a server that answers.",
        HelpName = "SECONDS",
        DefaultValueFactory = static _ => WaitSeconds,
    };

    /// <summary>The session of quorate shell, in which its commands run; null outside of it.</summary>
    public static ZooClient? Shared { get; set; }

    /// <summary>Adds the options to a command.</summary>
    public SessionOptions(Command command)
    {
        _wait.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: var text }]
                && !(int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) && seconds is > 0 and <= 86_400))
                result.AddError($"--wait {text} is not allowed: 1 to 86400 seconds.");
        });
        command.Add(_server);
        command.Add(_folder);
        command.Add(_identities);
        command.Add(_wait);
    }

    /// <summary>Returns the options of a client.</summary>
    public ZooClientOptions OptionsOf(ParseResult parsed) => new()
    {
        ConnectionString = parsed.GetValue(_server)!,
        ConnectTimeout = TimeSpan.FromSeconds(parsed.GetValue(_wait)),
        Transport = parsed.GetValue(_folder) is { } place ? RunningMember.TransportTo(MemberFolder.OfRunning(place)) : null,
    };

    /// <summary>Opens a session with the default timeout.</summary>
    public ValueTask<ZooClient> ConnectAsync(ParseResult parsed, CancellationToken cancel) =>
        ConnectAsync(parsed, OptionsOf(parsed).SessionTimeout, cancel);

    /// <summary>Opens a session.</summary>
    public async ValueTask<ZooClient> ConnectAsync(ParseResult parsed, TimeSpan timeout, CancellationToken cancel)
    {
        var client = await ZooClient.ConnectAsync(OptionsOf(parsed) with { SessionTimeout = timeout }, cancel);
        try
        {
            foreach (var (scheme, credential) in IdentitiesOf(parsed))
                await client.AddAuthAsync(scheme, credential, cancel);
            return client;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the identities.</summary>
    public IEnumerable<(string Scheme, byte[] Credential)> IdentitiesOf(ParseResult parsed) => IdentityTexts(parsed).Select(static text =>
        text.Split(':', 2) is [{ Length: > 0 } scheme, var credential]
            ? (scheme, Encoding.UTF8.GetBytes(credential))
            : throw new ArgumentException($"The identity '{text}' has no scheme. Expected: digest:user:password."));

    private string[] IdentityTexts(ParseResult parsed) =>
        parsed.GetValue(_identities) is { Length: > 0 } given ? given
        : Environment.GetEnvironmentVariable(IdentityVariable) is { Length: > 0 } secret ? [secret] : [];
}
