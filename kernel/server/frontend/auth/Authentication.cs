using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>Handles auth and SASL packets, and enforces the required authentication schemes (docs/protocol.md#authentication).</summary>
/// <remarks>
/// These packets are handled as soon as they arrive, bypassing the connection's request queue. Their replies may overtake those of earlier
/// requests, and carry zxid 0.
/// </remarks>
internal sealed class Authentication(
    Settings settings, Limits limits, Machine machine, Connections connections, ServerStatistics statistics, AuditTrail audit)
{
    /// <summary>
    /// The maximum number of auth and SASL packets that a client may send before it is authenticated. It is low enough that all the replies
    /// fit in the socket buffer, even if the client never reads them.
    /// </summary>
    public const int LoginPacketsMax = 64;

    private const string UnlistedDigest = "its digest has the wrong password or a user that is not in quorate.digestFile (quorate.closed)";

    private readonly AuthenticationProviders _providers = new(settings);
    private readonly byte[][] _required = AuthenticationProviders.Encode(settings.RequiredSchemes);
    private readonly bool _requiresSasl = settings.RequiredSchemes.Exists(IsSasl);
    private readonly bool _toleratesFailedSasl = settings.ServesAfterFailedSasl && !settings.RequiredSchemes.Exists(IsSasl);
    private readonly byte[][]? _ensembleNames = settings.EnsembleNames is { } names ? AuthenticationProviders.Encode(names) : null;
    private readonly Arena _proven = new(256, 64 << 10);

    private bool RequiresVerifiedIdentity => settings.RequiresVerifiedIdentity || machine.IsClosed;

    /// <summary>Sets the initial identities of a connection: its address and the identities that the host has verified.</summary>
    /// <returns>False if they exceed <see cref="Limits.IdentityBytes"/>.</returns>
    public bool TrySetInitialIdentities(Connection connection, ClientOrigin origin)
    {
        _proven.Clear();
        _providers.AddVerified(origin.VerifiedIdentities, default, new(_proven));
        Identities.Write(new(_proven), Schemes.Ip, origin.Address);
        if (_proven.Length > limits.IdentityBytes)
            return false;
        connection.Login.SetIdentities(_proven.Written);
        return true;
    }

    /// <summary>Handles an auth packet.</summary>
    public void Authenticate(Connection connection, int xid, ReadOnlySpan<byte> record, bool isHashed, Effects effects)
    {
        var reader = new JuteReader(record);
        var request = AuthRequest.Read(ref reader);
        if (reader.Failed)
        {
            connections.Refuse(connection, "malformed auth packet", effects);
            return;
        }
        if (request.Scheme.SequenceEqual(Schemes.Ensemble) && _ensembleNames is not null)
        {
            // If the client names another cluster, close the connection without a reply, so that it tries its next server. An error reply
            // would make it give up.
            if (IsThisEnsemble(request.Credentials))
                Reply(connection, xid, ErrorCode.Ok, effects);
            else
            {
                audit.Authenticated(connection, connection.Identities, request.Scheme, ErrorCode.AuthFailed);
                connections.Refuse(connection, "it requested a different cluster", effects);
            }
            return;
        }
        _proven.Clear();
        _proven.Append(connection.Identities);
        var succeeded = _providers.TryAuthenticate(request.Scheme, request.Credentials, connection.Identities, new(_proven), isHashed);
        var isListed = isHashed && AuthPackets.IsListed(record);
        var isUnlistedDigest = request.Scheme.SequenceEqual(Schemes.Digest) && !isListed;
        var fault = succeeded ? FaultOfProvenIdentities(connection, isUnlistedDigest) : "its auth packet was rejected";
        if (fault is not null)
        {
            statistics.AuthFailures++;
            audit.Authenticated(connection, _proven.Written, request.Scheme, ErrorCode.AuthFailed);
            // A member that lacks quorate.closed may lack the digest file too. Without a reply, the client tries its next server.
            if (fault is UnlistedDigest && !settings.RequiresVerifiedIdentity)
                connections.Refuse(connection, fault, effects);
            else
                Refuse(connection, xid, ErrorCode.AuthFailed, fault, effects);
            return;
        }
        var isNewlyListed = isListed && TryAddListed(connection, request.Credentials);
        if (isNewlyListed || _proven.Length > connection.Identities.Length)
        {
            connection.Login.SetIdentities(_proven.Written);
            audit.Authenticated(connection, connection.Identities, request.Scheme, ErrorCode.Ok);
        }
        Reply(connection, xid, ErrorCode.Ok, effects);
    }

    /// <summary>Handles a SASL packet when SASL is not configured. Like ZooKeeper, it replies with a null token.</summary>
    /// <remarks>The kazoo client reacts to a null token by resending its own forever, so a second SASL packet is rejected.</remarks>
    public void Sasl(Connection connection, int xid, ReadOnlySpan<byte> record, Effects effects)
    {
        var reader = new JuteReader(record);
        reader.Buffer(out _);
        if (reader.Failed)
            connections.Refuse(connection, "malformed SASL packet", effects);
        else if (connection.Login.IsSaslOver)
            RefuseSasl(connection, xid, "it requires SASL, which is not configured (java.security.auth.login.config)", effects);
        else
            ReplyToken(connection, xid, ErrorCode.Ok, default, effects);
    }

    /// <summary>Handles the result of a SASL authentication step, which the host has performed for a client's SASL packet.</summary>
    public void Sasl(Connection connection, in SaslStep step, Effects effects)
    {
        if (!step.Fault.IsEmpty || connection.Login.IsSaslOver)
            SaslFailed(connection, step, effects);
        else if (step.Identity.IsEmpty || TryAddSasl(connection, step.Identity))
            ReplyToken(connection, step.Xid, ErrorCode.Ok, step.Token, effects);
        else
            RefuseSasl(connection, step.Xid, TooManyIdentities, effects);
    }

    /// <summary>Returns whether the given connection has authenticated as the settings require, and may therefore send requests.</summary>
    public bool HasLoggedIn(Connection connection) =>
        HasRequiredScheme(connection) && !LacksVerifiedIdentity(connection, new(connection.Identities));

    /// <summary>Refuses a request of a connection that has not logged in.</summary>
    public void RefuseRequest(Connection connection, RequestHeader header, ReadOnlySpan<byte> record, Effects effects)
    {
        audit.Refused(connection, header.Op, record, ErrorCode.SessionClosedRequireSaslAuth);
        var key = RequiresVerifiedIdentity ? "quorate.closed" : "enforce.auth.schemes";
        var fault = $"it sent a request before authentication ({key})";
        Refuse(connection, header.Xid, ErrorCode.SessionClosedRequireSaslAuth, fault, effects);
    }

    /// <summary>
    /// Returns the reason to reject the identities that an auth packet produced in <see cref="_proven"/>, or null if they are acceptable.
    /// </summary>
    private string? FaultOfProvenIdentities(Connection connection, bool isUnlistedDigest)
    {
        if (_proven.Length > limits.IdentityBytes)
            return TooManyIdentities;
        if (isUnlistedDigest && LacksVerifiedIdentity(connection, new(_proven.Written)))
            return UnlistedDigest;
        return null;
    }

    private bool LacksVerifiedIdentity(Connection connection, Identities identities) =>
        RequiresVerifiedIdentity && connection.Login.ListedDigests.Length == 0
        && !identities.HasScheme(Schemes.X509) && !identities.HasScheme(Schemes.Sasl) && !identities.HasScheme(Schemes.Super);

    private static bool TryAddListed(Connection connection, ReadOnlySpan<byte> id)
    {
        if (new Identities(connection.Login.ListedDigests).Contains(Schemes.Digest, id))
            return false;
        var identity = new Arena(256);
        Identities.Write(new(identity), Schemes.Digest, id);
        connection.Login.AddListedDigest(identity.Written);
        return true;
    }

    /// <summary>Whether a connection has authenticated with a required scheme (enforce.auth). The local operator needs none.</summary>
    private bool HasRequiredScheme(Connection connection)
    {
        if (_required.Length == 0 || new Identities(connection.Identities).IsLocalOperator)
            return true;
        foreach (var scheme in _required)
            if (new Identities(connection.Identities).HasScheme(scheme))
                return true;
        return false;
    }

    private string TooManyIdentities => $"its identities exceed {limits.IdentityBytes} bytes (quorate.maxIdentityBytes)";

    private bool IsThisEnsemble(ReadOnlySpan<byte> name)
    {
        var isNamed = name.IsEmpty || _ensembleNames!.Length == 0;
        foreach (var own in _ensembleNames!)
            isNamed |= name.SequenceEqual(own);
        return isNamed;
    }

    /// <summary>Replies with an error and closes the connection.</summary>
    private void Refuse(Connection connection, int xid, ErrorCode error, string fault, Effects effects)
    {
        Reply(connection, xid, error, effects);
        connections.Refuse(connection, fault, effects);
    }

    private void Reply(Connection connection, int xid, ErrorCode error, Effects effects)
    {
        var start = effects.Arena.Length;
        ReplyHeader.WriteFrame(effects.Writer, xid, Zxid.Zero, error);
        Send(connection, start, effects);
    }

    /// <summary>
    /// Sends the reply that starts at an arena offset. Closes the connection if it has sent too many packets without logging in.
    /// </summary>
    private void Send(Connection connection, int start, Effects effects)
    {
        connections.Reply(connection, start, effects);
        if (HasLoggedIn(connection))
            return;
        connection.Login.CountPacket();
        if (connection.Login.Packets > LoginPacketsMax)
            connections.Refuse(connection, $"it has not authenticated after {LoginPacketsMax} auth and SASL packets", effects);
    }

    private bool TryAddSasl(Connection connection, ReadOnlySpan<byte> identity)
    {
        _proven.Clear();
        _proven.Append(connection.Identities);
        _providers.AddSasl(identity, connection.Identities, new(_proven));
        if (_proven.Length > limits.IdentityBytes)
            return false;
        connection.Login.SetIdentities(_proven.Written);
        audit.Authenticated(connection, connection.Identities, Schemes.Sasl, ErrorCode.Ok);
        return true;
    }

    private void SaslFailed(Connection connection, in SaslStep step, Effects effects)
    {
        statistics.AuthFailures++;
        var fault = step.Fault.IsEmpty ? "the client started another exchange" : Encoding.UTF8.GetString(step.Fault);
        if (!_toleratesFailedSasl || connection.Login.IsSaslOver)   // a second failure is not tolerated: kazoo would retry forever
        {
            RefuseSasl(connection, step.Xid, $"SASL failed: {fault}", effects, step.Identity);
            return;
        }
        audit.SaslFailed(connection, step.Identity);
        var client = Encoding.UTF8.GetString(connection.Endpoint);
        connections.Log(connection, $"SASL failed for {client}, which is served anyway (allowSaslFailedClients): {fault}.");
        ReplyToken(connection, step.Xid, ErrorCode.Ok, default, effects);
    }

    /// <summary>Replies to a sasl packet. An empty token is sent as a null token, which ends the exchange.</summary>
    private void ReplyToken(Connection connection, int xid, ErrorCode error, ReadOnlySpan<byte> token, Effects effects)
    {
        if (token.IsEmpty)
            connection.Login.EndSasl();
        var start = effects.Writer.BeginFrame();
        ReplyHeader.Write(effects.Writer, xid, Zxid.Zero, error);
        effects.Writer.Buffer(token, isNull: token.IsEmpty);
        effects.Writer.EndFrame(start);
        Send(connection, start, effects);
    }

    private void RefuseSasl(Connection connection, int xid, string fault, Effects effects, ReadOnlySpan<byte> claimed = default)
    {
        audit.SaslFailed(connection, claimed);
        ReplyToken(connection, xid, _requiresSasl ? ErrorCode.SessionClosedRequireSaslAuth : ErrorCode.AuthFailed, default, effects);
        connections.Refuse(connection, fault, effects);
    }

    private static bool IsSasl(string scheme) => scheme == "sasl";
}
