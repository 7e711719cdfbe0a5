using System.Net;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace Quorate.Simulation.Checking;

/// <summary>An authenticated identity.</summary>
internal readonly record struct ProvenIdentity(string Scheme, string Id);

/// <summary>The rules of ACLs: their stored form, and the permissions that they grant (kernel/docs/semantics.md#acls).</summary>
internal static partial class AccessRules
{
    public static readonly ProvenIdentity[] NoIdentities = [];

    /// <summary>
    /// Returns the given ACL as the server stores it, with duplicates removed and "auth" entries expanded to the client's identities.
    /// Returns null if the ACL is invalid.
    /// </summary>
    public static Acl? Stored(Acl? given, IReadOnlyList<ProvenIdentity> proofs, ReplicatedSettings rules)
    {
        if (given is null || given.Items.Count == 0)
            return null;
        if (given == Acl.Open)
            return Acl.Open;
        var stored = new List<AclItem>();
        foreach (var item in given.Items.Distinct())
        {
            if (item.Scheme == "auth")
            {
                var own = proofs.Where(proof => proof.Scheme is not ("ip" or "super")).ToList();
                if (own.Count == 0)
                    return null;
                stored.AddRange(own.Select(proof => item with { Scheme = proof.Scheme, Id = proof.Id }));
            }
            else if (IsValid(item, rules))
                stored.Add(item);
            else
                return null;
        }
        return new(stored);
    }

    /// <summary>Returns whether the ACL grants any of the given permissions to a client with the given identities.</summary>
    public static bool Allows(Acl acl, Permissions any, IReadOnlyList<ProvenIdentity> proofs, bool skip = false) =>
        skip || ReferenceEquals(acl, Acl.Open) || acl.Items.Count == 0 || proofs.Any(proof => proof.Scheme == "super")
        || acl.Items.Any(item => (item.Permissions & any) != 0 && Matches(item, proofs));

    /// <summary>Returns the given ACL with its digest hashes hidden, as getACL shows it to clients without the Admin permission.</summary>
    public static Acl Masked(Acl acl) => new(
        [.. acl.Items.Select(item => item.Scheme == "digest" ? item with { Id = item.Id!.Split(':')[0] + ":x" } : item)]);

    /// <summary>Returns the identity (user:hash) that the given credentials prove under the "digest" scheme.</summary>
    public static ProvenIdentity Digest(ReadOnlySpan<byte> credentials, string algorithm)
    {
        var colon = credentials.IndexOf((byte)':');
        var user = Encoding.UTF8.GetString(colon < 0 ? credentials : credentials[..colon]);
        return new("digest", $"{user}:{Convert.ToBase64String(CryptographicOperations.HashData(new(algorithm), credentials))}");
    }

    private static bool IsValid(AclItem item, ReplicatedSettings rules) => item.Id is not null && item.Scheme switch
    {
        "world" => item.Id == "anyone",
        "digest" => item.Id.TrimEnd(':').Count(unit => unit == ':') == 1,
        "ip" => NetworkOf(item.Id) is not null,
        "x509" => (rules & ReplicatedSettings.X509) != 0 && DistinguishedName().IsMatch("," + item.Id),
        "sasl" => (rules & ReplicatedSettings.Sasl) != 0
            && (!item.Id.Contains('@', StringComparison.Ordinal) || Principal().IsMatch(item.Id)),
        _ => false,
    };

    private static bool Matches(AclItem item, IReadOnlyList<ProvenIdentity> proofs) => item.Scheme switch
    {
        "world" => item.Id == "anyone",
        "ip" => proofs.Any(proof =>
            proof.Scheme == "ip" && NetworkOf(proof.Id)!.StartsWith(NetworkOf(item.Id!)!, StringComparison.Ordinal)),
        "sasl" when proofs.Contains(new ProvenIdentity("sasl", "super")) => true,
        _ => proofs.Contains(new ProvenIdentity(item.Scheme, item.Id!)),
    };

    /// <summary>Matches secrets in text: the password that simulated users have, or the password hash in a digest identity.</summary>
    [GeneratedRegex(":secret|:[A-Za-z0-9+/]{27}=")]
    public static partial Regex PasswordOrHash();

    [GeneratedRegex("^[^/@]*(/[^/@]*)?@[^/@]*$", RegexOptions.Singleline)]
    private static partial Regex Principal();

    [GeneratedRegex("""^([,;+] *[A-Za-z0-9][A-Za-z0-9.-]* *=(\\.|"(\\.|[^"\\])*"|[^,;+"\\])*)+$""", RegexOptions.Singleline)]
    private static partial Regex DistinguishedName();

    /// <summary>
    /// Converts an IP address or CIDR range to its address width and prefix bits as text, so that a range match is a string prefix test.
    /// Returns null if the input is invalid.
    /// </summary>
    private static string? NetworkOf(string id)
    {
        const int MappedBits = 96;
        var parts = id.Split('/', 2);
        var isComplete = parts[0].Count('.') is var dots && (dots == 3 || (dots == 0 && parts[0].Contains(':')));
        if (!isComplete || !IPAddress.TryParse(parts[0], out var address))
            return null;
        var bits = string.Concat(address.GetAddressBytes().Select(static part => part.ToString("B8", CultureInfo.InvariantCulture)));
        var (start, end) = (address.IsIPv4MappedToIPv6 ? MappedBits : 0, bits.Length);
        if (parts.Length > 1 && !int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out end))
            return null;
        return end < start || end > bits.Length ? null : $"{bits.Length - start}:{bits[start..end]}";
    }
}
