using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Bench;

/// <summary>
/// Measures how long the most expensive requests hold the kernel thread: the longest time from an input to the next chance to take another.
/// </summary>
/// <remarks>Most cases reach one of the default limits. The result is the lowest CPU time of several rounds.</remarks>
internal sealed partial class LongestSteps
{
    private const int Rounds = 3;
    private const int Recursive = 1;

    private static readonly Dictionary<string, Func<LongestSteps, TimeSpan>> Cases = new()
    {
        ["a multi of 10,000 sets"] = static world =>
        {
            world.Connect(1);
            world.Create(1, "/a");
            return world.Measure(1, Sets("/a", 10_000));
        },
        ["a multi of 45,000 sets, which fills a frame"] = static world =>
        {
            world.Connect(1);
            world.Create(1, "/a");
            return world.Measure(1, Sets("/a", 45_000));
        },
        ["a multi of 10,000 sets, with 50 recursive watchers"] = static world =>
        {
            world.Connect(51);
            world.Create(1, "/a");
            for (ulong client = 2; client <= 51; client++)
                world.Request(client, AddWatch("/"));
            return world.Measure(1, Sets("/a", 10_000));
        },
        ["a multi of 10,000 creates"] = static world =>
        {
            world.Connect(1);
            return world.Measure(1, Multi(10_000, OpCode.Create, static (writer, i) => Frames.Create(writer, Path("/", i), [])));
        },
        ["a multi of 1,000 checks, each on another ACL of 1,000 entries, by a client with 250 identities"] = static world =>
        {
            world.Connect(1);
            for (var i = 0; i < 250; i++)
                world.Request(1, Auth($"user{i}:x"));
            for (var i = 0; i < 1000; i++)
                world.Request(1, Frames.Request(OpCode.Create, writer => CreateWithAcl(writer, Path("/", i), i)));
            return world.Measure(1, Multi(1000, OpCode.Check, static (writer, i) =>
            {
                writer.Buffer(Path("/", i));
                writer.Int(-1);
            }));
        },
        ["the end of a session with 50,000 ephemerals"] = static world =>
        {
            world.Connect(2);
            for (var i = 0; i < 50_000; i++)
                world.Request(1, Ephemeral(Path("/", i)));
            return world.Measure(1, Frames.Request(OpCode.CloseSession, static _ => { }));
        },
        ["the end of a session with 1,000 ephemerals of 4 KB paths, with 50 recursive watchers"] = static world =>
        {
            world.Connect(51);
            for (ulong client = 2; client <= 51; client++)
                world.Request(client, AddWatch("/"));
            for (var i = 0; i < 1000; i++)
                world.Request(1, Ephemeral(Path("/" + new string('x', 4000), i)));
            return world.Measure(1, Frames.Request(OpCode.CloseSession, static _ => { }));
        },
        ["the end of a connection with a million watches"] = static world =>
        {
            world.Connect(2);
            for (var i = 0; i < 100; i++)
                world.Request(1, SetWatches(i * 10_000, 10_000));
            return world.Measure(InputKind.ClientClosed, 1, []);
        },
        ["setWatches with 100,000 paths"] = static world =>
        {
            world.Connect(1);
            return world.Measure(1, SetWatches(0, 100_000));
        },
        ["wchc with a million watches"] = static world =>
        {
            world.Connect(2);
            for (var i = 0; i < 100; i++)
                world.Request(1, SetWatches(i * 10_000, 10_000));
            world.Open(3);
            return world.Measure(InputKind.ClientFourLetterWord, 3, "wchc"u8);
        },
        ["a multiRead of 50,000 gets"] = static world =>
        {
            world.Connect(1);
            world.Create(1, "/a");
            return world.Measure(1, Multi(50_000, OpCode.GetData, static (writer, _) => Frames.GetData(writer, "/a"u8), OpCode.MultiRead));
        },
        ["getChildren with 500,000 names"] = static world =>
        {
            world.CreateHalfAMillion();
            return world.Measure(1, Frames.Request(OpCode.GetChildren, static writer => Frames.GetData(writer, "/"u8)));
        },
        ["getAllChildrenNumber above 500,000 znodes"] = static world =>
        {
            world.CreateHalfAMillion();
            return world.Measure(1, Frames.Request(OpCode.GetAllChildrenNumber, static writer => writer.Buffer("/"u8)));
        },
        ["a multi that creates and deletes the quota of 500,000 znodes 5,000 times"] = static world =>
        {
            world.CreateHalfAMillion();
            return world.Measure(1, Frames.Request(OpCode.Multi, static writer =>
            {
                for (var i = 0; i < 5000; i++)
                {
                    MultiHeader.Write(writer, OpCode.Create, ErrorCode.Ok);
                    Frames.Create(writer, "/zookeeper/quota/zookeeper_stats"u8, []);
                    MultiHeader.Write(writer, OpCode.Delete, ErrorCode.Ok);
                    Frames.Delete(writer, "/zookeeper/quota/zookeeper_stats"u8);
                }
                MultiHeader.WriteEnd(writer);
            }));
        },
        ["the slowest step while a million watches are set"] = static world =>
        {
            world.Connect(1);
            world._longest = TimeSpan.Zero;
            for (var i = 0; i < 100; i++)
                world.Request(1, SetWatches(i * 10_000, 10_000));
            return world._longest;
        },
    };

    private readonly NullWorld _world = new();
    private readonly Driver<NullPorts> _driver;
    private ClockReading _now = new(Instant.Origin, new(1_700_000_000_000));
    private TimeSpan _longest;

    private LongestSteps()
    {
        _driver = new(new(new() { FourLetterWordsAllowed = ["*"] }, new(), seed: 1, NullTrace.Instance), new(_world));
        Deliver(InputKind.Tick, 0, []);
        Settle();
    }

    /// <summary>Runs the <c>steps [FILTER]</c> subcommand, which measures every case whose name contains FILTER.</summary>
    public static int Run(string[] arguments)
    {
        Console.WriteLine("| request | ms |");
        Console.WriteLine("|---|---:|");
        foreach (var (name, measure) in Cases)
        {
            if (arguments.Length > 0 && !name.Contains(arguments[0], StringComparison.Ordinal))
                continue;
            var best = TimeSpan.MaxValue;
            for (var round = 0; round < Rounds; round++)
                best = measure(new()) is var time && time < best ? time : best;
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"| {name} | {best.TotalMilliseconds:0.0} |"));
        }
        return 0;
    }

    private TimeSpan Measure(ulong client, byte[] frame) => Measure(InputKind.ClientFrame, client, frame);

    private TimeSpan Measure(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes)
    {
        GC.Collect();
        _longest = TimeSpan.Zero;
        Deliver(kind, subject, bytes);
        Settle();
        return _longest;
    }

    private void CreateHalfAMillion()
    {
        Connect(1);
        for (var i = 0; i < 50; i++)
            Request(1, Multi(10_000, OpCode.Create, (writer, at) => Frames.Create(writer, Path("/", i * 10_000 + at), [])));
    }

    private void Connect(ulong clients)
    {
        for (ulong client = 1; client <= clients; client++)
        {
            Open(client);
            Request(client, Frames.Connect());
        }
    }

    private void Open(ulong client) =>
        Deliver(InputKind.ClientOpened, client,
            Frames.Bytes(static writer => ClientOrigin.Write(writer.Arena, "127.0.0.1:1"u8, "127.0.0.1"u8)));

    private void Create(ulong client, string path) =>
        Request(client, Frames.Request(OpCode.Create, writer => Frames.Create(writer, Encoding.UTF8.GetBytes(path), [])));

    private void Request(ulong client, byte[] frame)
    {
        Deliver(InputKind.ClientFrame, client, frame);
        Settle();
    }

    private void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes)
    {
        var begun = ThreadTime();
        _driver.Deliver(new() { Now = _now, Kind = kind, Subject = subject, Bytes = bytes });
        Took(begun);
    }

    /// <summary>Runs batches until the server has no immediate work left.</summary>
    private void Settle()
    {
        do
        {
            while (_world.TryTakeDone(out var ticket))
                Deliver(InputKind.DiskDone, ticket.Value, []);
            _now = new(_now.Instant + TimeSpan.FromMicroseconds(100), _now.Wall);
            Deliver(InputKind.Tick, 0, []);
            var begun = ThreadTime();
            _driver.EndBatch();
            Took(begun);
        }
        while (_world.HasDone || _driver.Server.NextDeadline <= _now.Instant);
    }

    private void Took(TimeSpan begun)
    {
        var took = ThreadTime() - begun;
        _longest = took > _longest ? took : _longest;
    }

    /// <summary>Returns this thread's CPU time. Unlike wall time, it excludes the time during which other processes run.</summary>
    private static TimeSpan ThreadTime()
    {
        const int threadCpuTime = 3;
        return ClockGetTime(threadCpuTime, out var time) == 0
            ? time.ToTimeSpan()
            : throw new PlatformNotSupportedException("clock_gettime failed");
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, out UnixTime time);

    private readonly record struct UnixTime(long Seconds, long Nanoseconds)
    {
        public TimeSpan ToTimeSpan() => new(Seconds * TimeSpan.TicksPerSecond + Nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    private static byte[] Sets(string path, int count) =>
        Multi(count, OpCode.SetData, (writer, _) => Frames.SetData(writer, Encoding.UTF8.GetBytes(path), []));

    private static byte[] Multi(int count, OpCode op, Action<JuteWriter, int> record, OpCode outer = OpCode.Multi) => Frames.Request(outer,
        writer =>
    {
        for (var i = 0; i < count; i++)
        {
            MultiHeader.Write(writer, op, ErrorCode.Ok);
            record(writer, i);
        }
        MultiHeader.WriteEnd(writer);
    });

    private static byte[] AddWatch(string path) => Frames.Request(OpCode.AddWatch, writer =>
    {
        writer.Buffer(Encoding.UTF8.GetBytes(path));
        writer.Int(Recursive);
    });

    private static byte[] Auth(string credentials) => Frames.Request(OpCode.Auth, writer =>
    {
        writer.Int(0);
        writer.Buffer("digest"u8);
        writer.Buffer(Encoding.UTF8.GetBytes(credentials));
    }, xid: -4);

    private static byte[] Ephemeral(byte[] path) => Frames.Request(OpCode.Create, writer =>
    {
        writer.Buffer(path);
        writer.Buffer([]);
        writer.Int(1);
        new AclEntry { Permissions = Permissions.All, Scheme = "world"u8, Id = "anyone"u8, HasNull = false }.Write(writer);
        writer.Int(1);
    });

    /// <summary>Builds a setWatches request that sets exists watches on <paramref name="count"/> nonexistent znodes.</summary>
    private static byte[] SetWatches(int first, int count) => Frames.Request(OpCode.SetWatches, writer =>
    {
        writer.Long(long.MaxValue);
        writer.Int(0);
        writer.Int(count);
        for (var i = 0; i < count; i++)
            writer.Buffer(Path("/", first + i));
        writer.Int(0);
    }, xid: -8);

    private static void CreateWithAcl(JuteWriter writer, ReadOnlySpan<byte> path, int number)
    {
        writer.Buffer(path);
        writer.Buffer([]);
        writer.Int(1000);
        new AclEntry { Permissions = Permissions.Read, Scheme = "world"u8, Id = "anyone"u8, HasNull = false }.Write(writer);
        for (var i = 1; i < 1000; i++)
            new AclEntry
            {
                Permissions = Permissions.All,
                Scheme = "digest"u8,
                Id = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"u{number}x{i}:0123456789abcdef0123456789a=")),
                HasNull = false,
            }.Write(writer);
        writer.Int(0);
    }

    private static byte[] Path(string prefix, int number) =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{prefix}{number:x5}"));
}
