using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Builds the events of a quorate chaos run, 100 ms apart. Each instance's session id equals its instance number.</summary>
internal sealed class Timeline
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    public List<RunEvent> Events { get; } = [];

    public TimeSpan Now { get; private set; }

    public static Request RequestOf(OpCode op, string path, bool isEphemeral = false, params PathWatch[] watches) =>
        new(1, op, [new(op, path, isEphemeral)], watches);

    public Timeline Add(int instance, RunEvent happened)
    {
        Now += Step;
        Events.Add(happened with { At = Now, Instance = instance });
        return this;
    }

    public Timeline Wait(double seconds)
    {
        Now += TimeSpan.FromSeconds(seconds);
        return this;
    }

    public Timeline Start(int instance) => Add(instance, new RunEvent.Started()).Add(instance, new RunEvent.Connected(instance, false));

    /// <summary>Adds one <c>Acted</c> event for each of the given instances, in order.</summary>
    public Timeline Act(params int[] instances) => instances.Aggregate(
        this, static (timeline, instance) => timeline.Add(instance, new RunEvent.Acted(timeline.Now + Step / 2, "work")));

    public Timeline Call(int instance, Request request, Reply? reply = null)
    {
        var success = new Reply(ErrorCode.Ok, request.CreatesEphemeral ? [request.Path] : []);
        return Add(instance, new RunEvent.Sent(request)).Add(instance, new RunEvent.Answered(instance, request, reply ?? success));
    }

    public Timeline Create(int instance, string path, Reply? reply = null) =>
        Call(instance, RequestOf(OpCode.Create, path, isEphemeral: true), reply);

    public Timeline Delete(int instance, string path) => Call(instance, RequestOf(OpCode.Delete, path));

    public Timeline Disconnect(int instance) => Add(instance, new RunEvent.Disconnected(instance));
}
