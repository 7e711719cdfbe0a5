namespace Quorate.Kernel;

/// <summary>An identity in an imported ACL whose scheme Quorate does not support, or supports only if SASL is configured.</summary>
/// <param name="Identity">The scheme and id, as in sasl:kafka.</param>
/// <param name="Znodes">The number of znodes with the identity in their ACL.</param>
/// <param name="Example">The path of the first of these znodes.</param>
internal sealed record UnusableIdentity(string Identity, int Znodes, string Example);
