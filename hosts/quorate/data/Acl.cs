using System.CommandLine.Parsing;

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
        var recursive = new Option<bool>("--recursive", "-R") { Description = "Also replace the ACLs of all descendants." };
        return DataCommand.Create(
            "acl", "Shows or replaces a znode's access control list (ACL).", [path, entries, recursive],
            async (client, parsed, output, cancel) =>
            {
                var name = parsed.GetValue(path)!;
                var isRecursive = parsed.GetValue(recursive);
                if (isRecursive && GivenIn(parsed) is [])
                    throw new StartRefusedException("--recursive replaces ACLs. Specify the new entries.");
                var rules = GivenIn(parsed) is [_, ..] texts
                    ? await Replace(client, name, AclText.Parse(texts), isRecursive, output, cancel)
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

    /// <summary>Returns the text of the ACL entries on a command line; none if the command does not set an ACL.</summary>
    public static string[] GivenIn(ParseResult parsed) =>
        [.. parsed.CommandResult.Children.Where(HoldsEntries).SelectMany(static result => result.Tokens).Select(static it => it.Value)];

    /// <summary>Whether a znode has exactly the ACL that this session would get by setting the given entries.</summary>
    public static async Task<bool> IsSet(QuorateSession client, string path, AclRule[] rules, CancellationToken cancel)
    {
        var stored = (await client.GetAclAsync(path, cancel)).Entries.ToHashSet();
        var identities = Array.Exists(rules, IsForCaller) ? await client.WhoAmIAsync(cancel) : [];
        var expected = rules.Where(static rule => !IsForCaller(rule)).ToHashSet();
        foreach (var rule in rules.Where(IsForCaller))
        {
            var candidates = stored.Where(entry => entry.Permissions == rule.Permissions);
            var own = identities.Where(static identity => identity.Scheme is not ("ip" or "super"))
                .Select(identity => candidates.FirstOrDefault(entry => Names(entry, identity)));
            expected.UnionWith(own.DefaultIfEmpty());   // A missing entry becomes an empty one, which no ACL contains.
        }
        return stored.SetEquals(expected);
    }

    private static bool IsForCaller(AclRule rule) => rule.Scheme == "auth";

    /// <summary>
    /// Whether an entry is for the given identity. The server reports only the user of a digest identity, and replaces an entry's hash
    /// with x unless the caller may administer the znode.
    /// </summary>
    private static bool Names(AclRule entry, QuorateIdentity identity) => entry.Scheme == identity.Scheme && entry.Id.Split(':') switch
    {
        [var user, var hash] when entry.Scheme == "digest" => user == identity.Id && hash != "x",
        _ => entry.Id == identity.Id,
    };

    private static bool HoldsEntries(SymbolResult result) =>
        result is OptionResult { Option.Name: "--acl" } or ArgumentResult { Argument.Name: "ACL" or "ENTRIES" };

    /// <summary>Replaces the znode's ACL, and returns the ACL as the server stored it.</summary>
    private static async Task<IReadOnlyList<AclRule>> Replace(
        QuorateSession client, string path, AclRule[] rules, bool isRecursive, DataOutput output, CancellationToken cancel)
    {
        if (isRecursive)
            await new SubtreeAcl(client, path, rules, output, cancel).Replace();
        else
            await client.SetAclAsync(path, rules, cancellationToken: cancel);
        output.Changes ??= $"replaced the ACL of {path}";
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
