namespace Quorate.Simulation.Checking;

/// <summary>
/// The reference model of authentication (kernel/docs/protocol.md#authentication). It tracks each connection's identities in the order in
/// which they were authenticated.
/// </summary>
internal sealed class ConnectionIdentities(ServiceRules rules)
{
    private static readonly ProvenIdentity Super = new("super", "");

    private readonly Dictionary<(int Client, int Connection), ProvenIdentity[]> _identities = [];
    private readonly HashSet<(int Client, int Connection)> _saslOver = [];

    public ProvenIdentity[] Of(int client, int connection) => _identities.TryGetValue((client, connection), out var proofs)
        ? proofs
        : _identities[(client, connection)] = Initial(rules.OriginOf(client));

    /// <summary>Updates the connection's identities for an answered request.</summary>
    /// <returns>
    /// The expected reply code if authentication decides it, or null if the request proceeds normally. ConnectionLoss means that the server
    /// should have closed the connection without replying.
    /// </returns>
    public ErrorCode? Apply(Operation operation) => operation.Request switch
    {
        Request.Auth auth => Authenticate(operation, auth),
        Request.Sasl sasl => Exchange(operation, sasl.Token),
        { Op: OpCode.Auth or OpCode.Sasl } => ErrorCode.ConnectionLoss,
        _ when LacksVerified(operation) => ErrorCode.SessionClosedRequireSaslAuth,
        _ when rules.Settings.RequiredSchemes.Count == 0 => null,
        _ when Of(operation.Client, operation.Connection).Any(proof => rules.Settings.RequiredSchemes.Contains(proof.Scheme)) => null,
        _ => ErrorCode.SessionClosedRequireSaslAuth,
    };

    private ProvenIdentity[] Initial((string Address, ProvenIdentity[] Verified) origin) =>
        [.. origin.Verified.SelectMany(it => it.Id == rules.Settings.SuperX509 ? [it, Super] : new[] { it }), new("ip", origin.Address)];

    private bool LacksVerified(Operation operation) => rules.Settings.RequiresVerifiedIdentity
        && !Of(operation.Client, operation.Connection).Any(static proof => proof.Scheme is "x509" or "sasl" or "super");

    private ErrorCode Authenticate(Operation operation, Request.Auth auth) => auth.Scheme switch
    {
        "ip" => ErrorCode.Ok,
        "x509" when Of(operation.Client, operation.Connection).Any(static proof => proof.Scheme == "x509") => ErrorCode.Ok,
        "ensemble" when rules.Settings.EnsembleNames is { } names =>
            auth.Credentials.Length == 0 || names.Count == 0 || names.Contains(RequestReader.Text(auth.Credentials))
                ? ErrorCode.Ok
                : ErrorCode.ConnectionLoss,
        "digest" when AccessRules.Digest(auth.Credentials, rules.Settings.DigestAlgorithm) is var proof
            && TryAdd(operation, proof, proof.Id == rules.Settings.SuperDigest) && !LacksVerified(operation) => ErrorCode.Ok,
        _ => ErrorCode.AuthFailed,
    };

    private ErrorCode Exchange(Operation operation, string token)
    {
        var (settings, key) = (rules.Settings, (operation.Client, operation.Connection));
        var isRequired = settings.RequiredSchemes.Contains("sasl");
        var refusal = isRequired ? ErrorCode.SessionClosedRequireSaslAuth : ErrorCode.AuthFailed;
        if (_saslOver.Contains(key))
            return refusal;
        if (settings.SaslEnabled && token == SimSasl.First)
            return ErrorCode.Ok;
        _saslOver.Add(key);
        var isServed = !settings.SaslEnabled || (token == SimSasl.Wrong
            ? settings.ServesAfterFailedSasl && !isRequired
            : TryAdd(operation, new("sasl", token), settings.SuperSasl.Contains(token)));
        return isServed ? ErrorCode.Ok : refusal;
    }

    private bool TryAdd(Operation operation, ProvenIdentity proof, bool isSuper)
    {
        ProvenIdentity[] proofs = [.. Of(operation.Client, operation.Connection).Union(isSuper ? [proof, Super] : [proof])];
        if (proofs.Sum(static each => 2 * sizeof(int) + Encoding.UTF8.GetByteCount(each.Scheme + each.Id)) > rules.Limits.IdentityBytes)
            return false;
        _identities[(operation.Client, operation.Connection)] = proofs;
        return true;
    }
}
