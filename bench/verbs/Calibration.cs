using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Costs;

namespace Quorate.Bench;

/// <summary>
/// Measures real batch processing costs, and prints them as a scenario line for the simulator (docs/simulator.md).
/// </summary>
/// <remarks>Each figure is the best of many short rounds, so that other processes on the machine do not count.</remarks>
internal static class Calibration
{
    private const int Rounds = 30;

    private static readonly byte[] Message = new byte[100];

    /// <summary>The measurement for one kind of request: the work that the kernel counted, in kB, and the elapsed time, in µs.</summary>
    private readonly record struct Sample(string Name, double Work, double Time);

    public static int Run()
    {
        var samples = Requests().ToList();
        var (input, work) = Fit(samples);
        var (send, batch) = Sockets();
        var model = new Scenario();
        Console.WriteLine("| request | counted work, kB | measured, µs | simulated, µs |\n|---|---:|---:|---:|");
        foreach (var (name, counted, time) in samples)
            Print($"| {name} | {counted:N1} | {time:N1} | {(model.InputTime + counted * model.WorkTime).TotalMicroseconds:N1} |");
        Print($"\nprocess batch={batch:F0}us input={input:F1}us send={send:F0}us work={work:F1}us");
        return 0;
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Fits the line time = input + work × kB to the samples. It minimizes the squared relative error, so that large requests do not
    /// dominate the fit.
    /// </summary>
    private static (double Input, double Work) Fit(List<Sample> samples)
    {
        double Sum(Func<Sample, double> term) => samples.Sum(sample => term(sample) / (sample.Time * sample.Time));

        var (n, x, xx) = (Sum(static _ => 1), Sum(static s => s.Work), Sum(static s => s.Work * s.Work));
        var (y, xy) = (Sum(static s => s.Time), Sum(static s => s.Work * s.Time));
        var work = (n * xy - x * y) / (n * xx - x * x);
        return ((y - work * x) / n, work);
    }

    private static IEnumerable<Sample> Requests()
    {
        var server = new CostServer(new());
        var client = server.Connect("127.0.0.1"u8);
        var (large, list) = (new byte[100_000], "/list"u8.ToArray());
        server.Request(client, OpCode.Create, writer => Frames.Create(writer, list, Message));
        server.Request(client, OpCode.Create, writer => Frames.Create(writer, "/large"u8, large));
        for (var child = 0; child < 10_000; child++)
            server.Request(client, OpCode.Create, writer => Frames.Create(writer, Encoding.UTF8.GetBytes($"/list/child{child}"), Message));
        yield return Measure("get 100 bytes", 500, OpCode.GetData, writer => Frames.GetData(writer, list));
        yield return Measure("set 100 bytes", 500, OpCode.SetData, writer => Frames.SetData(writer, list, Message));
        yield return Measure("get 100 kB", 20, OpCode.GetData, static writer => Frames.GetData(writer, "/large"u8));
        yield return Measure("set 100 kB", 20, OpCode.SetData, writer => Frames.SetData(writer, "/large"u8, large));
        yield return Measure("list 10,000 children", 5, OpCode.GetChildren, writer => Frames.GetData(writer, list));
        yield return Measure("multi of 1,000 sets", 2, OpCode.Multi, writer =>
        {
            for (var part = 0; part < 1000; part++)
            {
                WriteMultiHeader(writer, (int)OpCode.SetData);
                Frames.SetData(writer, list, Message);
            }
            WriteMultiHeader(writer, -1);
        });

        Sample Measure(string name, int count, OpCode op, Action<Kernel.Wire.JuteWriter> write)
        {
            var (record, before) = (Frames.Bytes(write), server.Server.Work);
            void Copy(Kernel.Wire.JuteWriter writer) => writer.Raw(record);
            var time = Best(count, () => server.Request(client, op, Copy));
            return new(name, (server.Server.Work - before) / (1000.0 * Rounds * count), time);
        }
    }

    private static void WriteMultiHeader(Kernel.Wire.JuteWriter writer, int op)
    {
        writer.Int(op);
        writer.Bool(op < 0);
        writer.Int(-1);
    }

    /// <summary>
    /// Measures two costs over loopback, in µs: sending and receiving one message (Send), and the extra time to wake a thread that is
    /// blocked waiting for it (Batch).
    /// </summary>
    private static (double Send, double Batch) Sockets()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.Connect(listener.LocalEndpoint);
        using var far = listener.AcceptSocket();
        far.NoDelay = true;
        var send = Best(100, () => _ = near.Send(Message) + far.Receive(Message));
        var echo = new Thread(() =>
        {
            var buffer = new byte[Message.Length];
            while (far.Receive(buffer) > 0)
                far.Send(buffer);
        });
        echo.Start();
        var roundTrip = Best(100, () => _ = near.Send(Message) + near.Receive(Message));
        near.Shutdown(SocketShutdown.Send);
        echo.Join();
        return (send, Math.Max(0, roundTrip / 2 - send));
    }

    /// <summary>
    /// Runs the action <paramref name="count"/> times per round, and returns the mean time per call of the fastest round, in µs.
    /// </summary>
    private static double Best(int count, Action action) => Enumerable.Range(0, Rounds).Min(_ =>
    {
        var begun = Stopwatch.GetTimestamp();
        for (var i = 0; i < count; i++)
            action();
        return Stopwatch.GetElapsedTime(begun).TotalMicroseconds / count;
    });
}
