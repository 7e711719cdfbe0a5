using System.CommandLine.Parsing;

namespace Quorate.Cli.Data;

/// <summary>quorate create: creates a znode of any kind.</summary>
internal static class Create
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode. Its parent must exist, unless --parents is given." };
        var data = new DataInput();
        var sequential = new Option<bool>("--sequential") { Description = "Append a ten-digit sequence number to the name." };
        var ephemeral = new Option<bool>("--ephemeral") { Description = "Delete the znode when this command exits (Ctrl-C)." };
        var container = new Option<bool>("--container") { Description = "Delete the znode some time after its last child is deleted." };
        var ttl = ValueOption.Of<TimeSpan?>("--ttl", "[D.]HH:MM:SS",
            "Delete the znode once it has no children and has not changed for this long.");
        ttl.CustomParser = ParseTimeToLive;
        var parents = new Option<bool>("--parents", "-p")
        {
            Description = "Create missing parents, with the same ACL; no error if the znode exists with that ACL.",
        };
        var acl = ValueOption.Of<string[]>("--acl", "SCHEME:ID:PERMISSIONS", "An ACL entry, such as world:anyone:r.");
        var entries = new Argument<string?>("ACL") { Description = "The same as --acl, as in zkCli.sh.", Arity = ArgumentArity.ZeroOrOne };
        return DataCommand.Create(
            "create", "Creates a znode and prints its path.",
            [path, .. data.Symbols, entries, sequential, ephemeral, container, ttl, parents, acl],
            async (client, parsed, output, cancel) =>
            {
                var kind = KindOf(
                    parsed.GetValue(sequential), parsed.GetValue(ephemeral), parsed.GetValue(container), parsed.GetValue(ttl) is not null);
                var rules = Acl.GivenIn(parsed) is [_, ..] texts ? AclText.Parse(texts) : null;
                var bytes = await data.ReadAsync(parsed, cancel) ?? [];
                var name = parsed.GetValue(path)!;
                await DataInput.CheckLength(client, name, bytes, cancel);
                var request = new Request(name, bytes, kind, rules, parsed.GetValue(ttl));
                CreatedZnode created;
                try
                {
                    created = await Send(client, request, parsed.GetValue(parents), cancel);
                }
                catch (NodeExistsException) when (parsed.GetValue(parents) && kind == ZnodeKind.Persistent && bytes.Length == 0)
                {
                    if (rules is not null && !await Acl.IsSet(client, name, rules, cancel))
                        throw new StartRefusedException($"{name} already exists, with a different ACL. Change it with the acl command.");
                    return;
                }
                catch (NodeExistsException e) when (SessionOptions.Shared is not null && rules is null)
                {
                    await Console.Error.WriteLineAsync($"quorate: {e.Reason()}");   // Scripts are often rerun, so this is no failure.
                    return;
                }
                if (!parsed.GetValue(ephemeral))
                    output.Changes = $"created {created.Path}";
                output.Result(created.Path, created.Path, created.Stat);
                if (parsed.GetValue(ephemeral) && SessionOptions.Shared is null)
                    await UntilInterrupted(client, created.Path, cancel);
            });
    }

    private static TimeSpan? ParseTimeToLive(ArgumentResult result)
    {
        try
        {
            return TypedValues.Duration(result.Tokens[0].Value);
        }
        catch (FormatException e)
        {
            result.AddError($"--ttl {e.Message}");
            return null;
        }
    }

    private static async Task<CreatedZnode> Send(QuorateSession client, Request request, bool createsParents, CancellationToken cancel)
    {
        var (path, data, kind, acl, timeToLive) = request;
        try
        {
            return await client.CreateAsync(path, data, kind, acl, timeToLive, cancel);
        }
        catch (NoNodeException) when (createsParents)
        {
            var result = await Ancestors.CommitWith(client, path, acl, it => it.Create(path, data, kind, acl, timeToLive), cancel);
            // Older versions of ZooKeeper send no Stat for a create in a transaction.
            return new(result.Path!, result.Stat ?? await client.ExistsAsync(result.Path!, cancel) ?? default);
        }
    }

    private static ZnodeKind KindOf(bool isSequential, bool isEphemeral, bool isContainer, bool hasTtl) =>
        (isSequential, isEphemeral, isContainer, hasTtl) switch
        {
            (false, false, false, false) => ZnodeKind.Persistent,
            (true, false, false, false) => ZnodeKind.PersistentSequential,
            (false, true, false, false) => ZnodeKind.Ephemeral,
            (true, true, false, false) => ZnodeKind.EphemeralSequential,
            (false, false, true, false) => ZnodeKind.Container,
            (false, false, false, true) => ZnodeKind.PersistentTtl,
            (true, false, false, true) => ZnodeKind.PersistentSequentialTtl,
            _ => throw new StartRefusedException(
                "--ephemeral, --container and --ttl are mutually exclusive, and containers cannot be sequential."),
        };

    /// <summary>
    /// Keeps the session open, and thus the ephemeral znode alive, until the command is interrupted or another client deletes the znode.
    /// </summary>
    private static async Task UntilInterrupted(QuorateSession client, string path, CancellationToken cancel)
    {
        await using var watch = await client.WatchAsync(path, cancellationToken: cancel);
        while (await client.ExistsAsync(path, cancel) is not null)
            await foreach (var change in watch.WithCancellation(cancel))
                if (change.Kind == WatchEvent.NodeDeleted)
                    break;
        throw new StartRefusedException($"{path} was deleted by another client.");
    }

    private sealed record Request(string Path, byte[] Data, ZnodeKind Kind, AclRule[]? Acl, TimeSpan? TimeToLive);
}
