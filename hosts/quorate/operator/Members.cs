using System.CommandLine;
using System.Globalization;
using Quorate.Hosts.Tcp;

namespace Quorate.Cli.Operator;

/// <summary>quorate members: lists, adds, removes and replaces the members of an ensemble.</summary>
internal static class Members
{
    private const string LinePrefix = "server.";
    private const int WaitSeconds = 600;
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(200);

    public static Command Command() => new(
        "members", "Lists or changes the members of an ensemble. Run it on the machine of any member; reconfigEnabled need not be set.")
    {
        List(), Add(), Remove(), Replace(),
    };

    private static Command List() => OperatorCommand.Create(
        "list", "Lists the members.", [],
        static async (member, _, output, cancel) =>
        {
            var status = await member.Status(cancel);
            if (!output.IsJson)
                Status.PrintMembers(output, status);
            else
                foreach (var listed in status.Members)
                    output.Json(json =>
                    {
                        json.WriteNumber("id", listed.Id);
                        json.WriteString("address", listed.PeerAddress);
                        json.WriteString("clientAddress", listed.ClientAddress);
                        json.WriteBoolean("isObserver", listed.IsObserver);
                        json.WriteBoolean("isConnected", listed.IsConnected);
                    });
            return 0;
        });

    private static Command Add()
    {
        var lines = new Argument<EnsembleServer[]>("LINE")
        {
            Description = "The server line of the new member, as in server.4=host4:2888:3888;2181",
            Arity = ArgumentArity.OneOrMore,
            CustomParser = static result => [.. result.Tokens.Select(token => Parse(token.Value, result.AddError))],
        };
        return OperatorCommand.Create(
            "add", """
            Adds members, or changes the address or the role of a member.

            First start the new server, with an empty data folder, its myid, and the server lines of all members and its own. It copies the
            data, and serves clients when it has been added.
            """, [lines],
            async (member, parsed, output, cancel) =>
            {
                var joining = parsed.GetValue(lines)!;
                await Change(member, new() { Joining = joining }, cancel);
                foreach (var server in joining)
                    output.Line($"Server {server.Id} is a member. Put {server} into the configuration of all members.");
                return 0;
            });
    }

    private static Command Remove()
    {
        var ids = new Argument<int[]>("ID") { Description = "The ids of the members.", Arity = ArgumentArity.OneOrMore };
        return OperatorCommand.Create(
            "remove", "Removes members. Stop their servers afterwards.", [ids],
            async (member, parsed, output, cancel) =>
            {
                var leaving = parsed.GetValue(ids)!;
                var status = await member.Status(cancel);
                if (Array.Find(leaving, id => status.Members.All(listed => listed.Id != id)) is var unknown and not 0)
                    return await OperatorCommand.Refuse($"Server {unknown} is not a member.");
                await Change(member, new() { Leaving = leaving }, cancel);
                foreach (var id in leaving)
                    output.Line($"Server {id} is no longer a member. Stop it, and remove its line from the configuration of all members.");
                return 0;
            });
    }

    private static Command Replace()
    {
        var id = new Argument<int>("ID") { Description = "The id of the member." };
        var wait = new Option<int>("--wait")
        {
            Description = "How long to wait for the new server, and until it has the data.",
            HelpName = "SECONDS",
            DefaultValueFactory = static _ => WaitSeconds,
        };
        return OperatorCommand.Create(
            "replace", """
            Accepts a new server for a member whose disk is lost. Clients can write all the time.

            Start the new server with the configuration and the myid of the member, and an empty data folder. Then run this command on the
            machine of another member.
            """, [id, wait],
            async (member, parsed, output, cancel) =>
            {
                using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
                late.CancelAfter(TimeSpan.FromSeconds(parsed.GetValue(wait)));
                var last = "";
                try
                {
                    return await Replace(member, parsed.GetValue(id), text =>
                    {
                        if (text != last)
                            output.Line(last = text);
                    }, late.Token);
                }
                catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
                {
                    return await OperatorCommand.Refuse($"That took longer than {parsed.GetValue(wait)} s. Last: {last}");
                }
            });
    }

    private static async Task<int> Replace(RunningMember member, int id, Action<string> report, CancellationToken cancel)
    {
        for (var isAccepted = false; ; await Task.Delay(LookEvery, cancel))
        {
            var status = await member.Status(cancel);
            if (status.Members.FirstOrDefault(listed => listed.Id == id) is not { } replaced)
                return await OperatorCommand.Refuse($"Server {id} is not a member. To add it: quorate members add {LinePrefix}{id}=...");
            if (id == status.Id)
                return await OperatorCommand.Refuse($"This is member {id} itself. Run the command on the machine of another member.");
            if (!isAccepted && replaced is { IsConnected: true, HasOtherDisk: false })
                return await OperatorCommand.Refuse(
                    $"Member {id} runs with its own data. To replace its disk, stop it, and start it with an empty data folder.");
            if (!isAccepted || replaced.HasOtherDisk)
            {
                // A line without addresses accepts the server that runs, or will run, with this id.
                await Change(member, new() { Joining = [new(id, "")] }, cancel);
                isAccepted = true;
            }
            else if (!replaced.IsConnected)
                report($"Waiting for the new server {id}. Start it with an empty data folder.");
            else if (replaced.Mode is not { Length: > 0 })
                report($"Server {id} copies the data.");
            else
            {
                report($"Member {id} takes part again.");
                return 0;
            }
        }
    }

    private static async Task Change(RunningMember member, EnsembleChange change, CancellationToken cancel)
    {
        if ((await member.Status(cancel)).Self is { PeerAddress: "" })
            throw new ArgumentException(
                "This is a single server without server lines. See hosts/docs/operating/ensembles.md, From one server to three.");
        await using var client = await OpenSession(member, cancel);
        try
        {
            await client.ReconfigAsync(change, cancel);
        }
        catch (ZooException e) when (e.Code == ErrorCode.BadArguments)
        {
            throw new ArgumentException(
                "The members were not changed. At least two voters must remain, and no two members can have the same port. "
                + "The leader's log may say more.", e);
        }
    }

    private static async Task<ZooClient> OpenSession(RunningMember member, CancellationToken cancel)
    {
        try
        {
            return await member.OpenSession(cancel);
        }
        catch (ConnectionLossException)
        {
            throw new StartRefusedException("The ensemble answers no writes, so its members cannot be changed. See: quorate status");
        }
    }

    private static EnsembleServer Parse(string text, Action<string> refuse)
    {
        if (text.Split('=', 2) is [var name, { Length: > 0 } address] && name.StartsWith(LinePrefix, StringComparison.Ordinal)
            && byte.TryParse(name.AsSpan(LinePrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id) && id > 0)
            return new(id, address);
        refuse($"{text} is not a server line. Expected: server.4=host4:2888:3888;2181");
        return default;
    }
}
