using Quorate.Kernel;
using Quorate.Tests.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Scripts;

/// <summary>Interprets scripts for complete servers, with clients, real on-disk formats and snapshots.</summary>
/// <remarks>
/// Nothing happens without a script command. Time advances only with <c>wait</c> and <c>run</c>; messages are delivered only with
/// <c>deliver</c>, <c>double</c>, <c>settle</c> and <c>run</c>; disk requests complete only with <c>disk</c>, <c>settle</c> and <c>run</c>.
/// Recovery and session creation produce no output.
/// </remarks>
internal sealed class ServerScript : MemberScript
{
    private ServerWorld _world = null!;

    protected override void Execute(string verb, string[] words)
    {
        if (verb is "create" or "set" or "flood" or "get" or "sync")
            Ask(verb, _world.Client(words[0]), words[1..]);
        else if (verb is "kill" or "crash" or "restart" or "rot" or "suspend" or "resume" or "snapshot" or "transfer")
            Do(verb, Number(words[0]), words[1..]);
        else
            Direct(verb, words);
    }

    /// <summary>Runs a script command that makes the given client send requests.</summary>
    private void Ask(string verb, ServerClient client, string[] words)
    {
        switch (verb)
        {
            case "create":
                client.Create(words[0], Data(words[1..]));
                break;
            case "set":
                client.Set(words[0], Data(words[1..]));
                break;
            case "flood":
                for (var i = 1; i <= Number(words[1]); i++)
                    Quietly(() => { client.Set(words[0], $"{i}"); _world.Settle(); });
                break;
            case "get":
                client.Get(words[0]);
                break;
            default:
                client.Sync();
                break;
        }
    }

    /// <summary>Runs an operator command on a member, or injects a fault.</summary>
    private void Do(string verb, int id, string[] words)
    {
        switch (verb)
        {
            case "kill":
                _world.End(id, keeps: null);
                break;
            case "crash":
                var kept = NumberOf("keep", words, 0);
                _world.End(id, () => kept-- > 0);
                break;
            case "restart":
                _world.Restart(id);
                break;
            case "suspend":
                _world.Suspend(id);
                break;
            case "resume":
                _world.Resume(id, stoodStill: words.Contains("still"));
                break;
            case "rot":
                _world[id].Rot(words[0]);
                break;
            default:
                _world[id].Step(InputKind.Operator,
                    (ulong)(verb == "snapshot" ? OperatorRequest.Snapshot : OperatorRequest.TransferLeadership), default);
                break;
        }
    }

    /// <summary>Runs the remaining script commands, which set up the cluster and control time, the network and the disks.</summary>
    private void Direct(string verb, string[] words)
    {
        switch (verb)
        {
            case "servers":
                Quietly(() => Begin(words));
                break;
            case "elect":
                Quietly(() => _world.Elect(Number(words[0])));
                break;
            case "hurry":
                _world.Hurry(Number(words[0]));
                break;
            case "client":
                Quietly(() => _world.Connect(words[0], Number(words[2])));
                break;
            case "deliver" or "double":
                foreach (var flight in _world.Flights.Where(flight => IsOn(flight, words)).ToArray())
                    for (var times = verb == "double" ? 2 : 1; times > 0; times--)
                        _world.Deliver(flight);
                break;
            case "drop":
                _world.Flights.RemoveAll(flight => IsOn(flight, words));
                break;
            case "disk":
                Disk(_world[Number(words[0])]);
                break;
            case "slow" or "fast":
                foreach (var member in words.Select(word => _world[Number(word)]))
                    member.IsDiskSlow = verb == "slow";
                break;
            case "settle":
                _world.Settle();
                break;
            case "quietly":
                Quietly(() => Execute(words[0], words[1..]));
                break;
            case "wait":
                _world.Wait(Span(words[0]));
                break;
            case "run":
                _world.Run(Span(words[0]));
                break;
            case "isolate":
                _world.Isolate(Number(words[0]));
                break;
            case "heal":
                _world.Heal();
                break;
            case "state":
                foreach (var member in _world.All)
                    Print(State(member));
                break;
            default:
                throw new ArgumentException($"{verb} is no command");
        }
    }

    private void Begin(string[] words)
    {
        var limits = new Limits
        {
            FrameBytes = 1024,
            IdentityBytes = 256,
            LogRingBytes = 64 << 10,
            LogRingEntries = NumberOf("ring", words, 256),
            PeerFrameBytes = NumberOf("frame", words, 64 << 10),
        };
        var settings = new Settings { SegmentBytes = NumberOf("segment", words, 1 << 20) };
        _world = new(Number(words[0]), NumberOf("observers", words, 0), settings, limits, Print, Print);
    }

    private void Disk(ServerMember member)
    {
        if (member.Disk.Waiting == 0)
        {
            Print(member.Id, "idle");
            return;
        }
        var (kind, file) = (member.Disk.Next.Kind, member.Disk.Next.Place.File);
        Print(member.Id, $"disk {kind.ToString()["Disk".Length..].ToLowerInvariant()} {file.Kind.ToString().ToLowerInvariant()}");
        member.FinishDisk();
    }

    private static string State(ServerMember member)
    {
        if (!member.IsUp)
            return $"{member.Id} down";
        var (server, machine) = (member.Server, member.Server.Machine);
        return $"{member.Id} {member.Role.ToString().ToLowerInvariant()} {server.State.ToString().ToLowerInvariant()} term={server.Term} "
            + $"leader={member.Leader} "
            + $"applied={machine.AppliedTerm}/{machine.AppliedIndex} zxid={machine.Zxid.Epoch}/{machine.Zxid.Counter}";
    }

    /// <summary>Parses a request's data: one word, optionally followed by *n, which appends its last letter n more times.</summary>
    private static string Data(string[] words) => words switch
    {
        [] => "",
        [var text] => text,
        [var text, var times] => text + new string(text[^1], Number(times.TrimStart('*'))),
        _ => throw new ArgumentException("data is one word, and *n behind it to make it longer"),
    };

    private static bool IsOn(FrameInFlight flight, string[] way) =>
        way.Length == 0 || (flight.From.Value == Number(way[0]) && (way.Length == 1 || flight.To.Value == Number(way[1])));
}
