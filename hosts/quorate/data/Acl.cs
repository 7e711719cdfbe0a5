namespace Quorate.Cli.Data;

/// <summary>quorate acl: shows or replaces the access control list of a znode.</summary>
internal static class Acl
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode." };
        var entries = new Argument<string[]>("ENTRIES")
        {
            Description =
                "The new ACL entries, as scheme:id:permissions. "
                + "Permissions: c (create children), d (delete children), r (read), w (write), a (set the ACL).",
            Arity = ArgumentArity.ZeroOrMore,
        };
        return DataCommand.Create(
            "acl", "Shows or replaces a znode's access control list (ACL).", [path, entries],
            async (client, parsed, output, cancel) =>
            {
                var name = parsed.GetValue(path)!;
                var rules = parsed.GetValue(entries) is { Length: > 0 } texts
                    ? await Replace(client, name, AclText.Parse(texts), output, cancel)
                    : (await client.GetAclAsync(name, cancel)).Entries;
                foreach (var rule in rules)
                    output.Result(AclText.Write(rule), json =>
                    {
                        json.WriteString("scheme", rule.Scheme);
                        json.WriteString("id", rule.Id);
                        json.WriteString("permissions", AclText.WritePermissions(rule.Permissions));
                    });
            });
    }

    /// <summary>Replaces the znode's ACL, and returns the ACL as the server stored it.</summary>
    private static async Task<IReadOnlyList<AclRule>> Replace(
        QuorateSession client, string path, AclRule[] rules, DataOutput output, CancellationToken cancel)
    {
        await client.SetAclAsync(path, rules, cancellationToken: cancel);
        output.Changes = $"replaced the ACL of {path}";
        try
        {
            return (await client.GetAclAsync(path, cancel)).Entries;
        }
        catch (NoAuthException)
        {
            return rules;   // The new ACL does not let this session read it back, so return the entries as they were sent.
        }
    }
}
