using System.Globalization;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A closed cluster of three members with a peer secret and mutual TLS for clients. The first test of a class starts it.</summary>
public sealed class ProductionCluster : IAsyncDisposable
{
    /// <summary>
    /// One hour, in milliseconds, so that a stalled script times out before a client ping can unblock it and hide the stall.
    /// </summary>
    public const string SessionTimeout = "3600000";

    private readonly Dictionary<ServerProcess, int> _securePorts = [];
    private Trio? _trio;

    public TlsAuthority Authority { get; } = new();

    /// <summary>Returns the TLS address of a follower.</summary>
    public async Task<string> FollowerEndpoint(CancellationToken cancel)
    {
        Tools.NeedOpenSsl();
        if (_trio is null)
        {
            _trio = Create();
            await _trio.Start(cancel);
            await GrantRootToAlice(await _trio.Leader(cancel), cancel);
        }
        var follower = _trio.Others(await _trio.Leader(cancel))[0];
        return $"{follower.Address}:{_securePorts[follower]}";
    }

    public async ValueTask DisposeAsync()
    {
        if (_trio is not null)
            await _trio.DisposeAsync();
        Authority.Dispose();
    }

    private Trio Create()
    {
        var trio = Trio.OfQuorate(
            Trio.KeepsLeader,
            ("quorate.peerSecret", "members-of-the-same-test"),
            ("quorate.closed", "true"),
            ("maxSessionTimeout", SessionTimeout),
            ("secureClientPortAddress", "127.0.0.1"),
            ("ssl.keyStore.location", Authority["server.pem"]),
            ("ssl.trustStore.location", Authority["authority.pem"]));
        foreach (var member in trio.Members)
        {
            _securePorts[member] = ServerProcess.FreePort();
            member.Configure("secureClientPort", _securePorts[member].ToString(CultureInfo.InvariantCulture));
        }
        return trio;
    }

    /// <summary>Lets the scripts create their top-level znodes, which a closed cluster reserves for the superuser by default.</summary>
    private static async Task GrantRootToAlice(ServerProcess member, CancellationToken cancel)
    {
        var options = new QuorateOptions { ConnectionString = member.Endpoint, Credential = "super:secret" };
        await using var super = await QuorateSession.ConnectAsync(options, cancel);
        await super.SetAclAsync("/", [new(Permissions.All, "x509", TlsAuthority.Alice)], cancellationToken: cancel);
    }
}
