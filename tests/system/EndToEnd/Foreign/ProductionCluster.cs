using System.Globalization;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// A test fixture with a three-member cluster that is secured as in production: clients must authenticate and use mutual TLS, and the
/// members share a peer secret. It starts on first use.
/// </summary>
public sealed class ProductionCluster : IAsyncDisposable
{
    /// <summary>
    /// A session timeout of one hour, in milliseconds, which makes client pings very rare. A ping could unblock a stalled connection and
    /// hide the bug; without one, the test times out.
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

    /// <summary>
    /// Grants the test user alice all permissions on the root, so that the scripts can create top-level znodes. With <c>quorate.closed</c>,
    /// only the superuser may do that by default.
    /// </summary>
    private static async Task GrantRootToAlice(ServerProcess member, CancellationToken cancel)
    {
        var options = new QuorateOptions { ConnectionString = member.Endpoint, Credential = "super:secret" };
        await using var super = await QuorateSession.ConnectAsync(options, cancel);
        await super.SetAclAsync("/", [new(Permissions.All, "x509", TlsAuthority.Alice)], cancellationToken: cancel);
    }
}
