using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;

namespace Quorate.Simulation.Programs;

/// <summary>
/// Finds out what a suspended async method is awaiting. The simulator does not control real timers, sockets or thread pool work, so code
/// that awaits them has escaped the simulation, even if it has not yet run on another thread.
/// </summary>
/// <remarks>
/// It uses reflection to follow the chain of async state machines from a program's task to the object that is ultimately awaited. It skips
/// objects that it does not recognize, to avoid false reports.
/// </remarks>
internal static class SuspendedCode
{
    private const int DepthMax = 64;
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>
    /// Returns an escape report if the given task is ultimately awaiting something that the simulator does not control, such as a real
    /// timer. Otherwise, returns null.
    /// </summary>
    public static Escape? FindEscape(string program, Task root) => Visit(new(program, null, 0, new()), root);

    /// <summary>Returns the name of the innermost user method in the given task's chain of awaits, or null if there is none.</summary>
    public static string? Where(Task root) => TrailOf(root).Innermost;

    /// <summary>
    /// Returns the unobserved exceptions of failed tasks that are referenced by the async methods in the given task's chain of awaits.
    /// </summary>
    public static IReadOnlyList<Exception> Unobserved(Task root) => TrailOf(root).Unobserved;

    private static Trail TrailOf(Task root)
    {
        var trail = new Trail();
        Visit(new("", null, 0, trail), root);
        return trail;
    }

    /// <summary>The results collected while following a chain of awaits.</summary>
    private sealed class Trail
    {
        public string? Innermost { get; set; }

        public List<Exception> Unobserved { get; } = [];
    }

    /// <summary>The current position in a chain of awaits: the program, the innermost user method so far, and the depth.</summary>
    private readonly record struct Position(string Program, string? Method, int Depth, Trail Trail)
    {
        public Position Deeper => this with { Depth = Depth + 1 };

        public Escape Found(string how) => new(Program, how, Method, "");
    }

    private static Escape? Visit(Position place, object? awaited) => awaited switch
    {
        _ when place.Depth > DepthMax => null,
        Task { IsCompleted: true } => null,
        Task task when MachineOf(task) is { } machine => VisitMachine(place, machine),
        Task task => VisitPromise(place, task),
        // An async iterator is awaited directly as a state machine, with no task around it.
        IAsyncStateMachine machine => VisitMachine(place, machine),
        not null when IsOutside(awaited.GetType()) => place.Found("it waits for real I/O"),
        _ => null,
    };

    /// <summary>
    /// Returns the state machine of the async method that returned the given task, or null if the task does not belong to an async method.
    /// </summary>
    private static object? MachineOf(Task task) =>
        task.GetType() is { IsGenericType: true } type && type.Name.StartsWith("AsyncStateMachineBox", StringComparison.Ordinal)
            ? ValueOf(task, type, "StateMachine")
            : null;

    private static Escape? VisitMachine(Position place, object machine)
    {
        var type = machine.GetType();
        var name = MethodNames.OfMachine(type);
        place = place.Deeper with { Method = name ?? place.Method };
        place.Trail.Innermost = place.Method;
        foreach (var field in FieldsOf(type))
        {
            if (field.FieldType.Namespace == typeof(TaskAwaiter).Namespace
                && field.FieldType.Name.Contains("Awaiter", StringComparison.Ordinal))
            {
                if (VisitAwaiter(place, field.GetValue(machine)!, isUserCode: name is not null) is { } found)
                    return found;
            }
            else if (name is not null && field.GetValue(machine) is { } held and (CancellationTokenSource or PeriodicTimer or ITimer)
                && HoldsRealTimer(held))
                return place.Found($"it depends on real time through a {field.FieldType.Name}");
            else if (field.GetValue(machine) is Task { IsFaulted: true } task)
                place.Trail.Unobserved.AddRange(UnobservedOf(task));
        }
        return null;
    }

    private static Escape? VisitAwaiter(Position place, object awaiter, bool isUserCode)
    {
        var awaited = Awaited(awaiter, out var leaves);
        if (awaited is null or Task { IsCompleted: true })
            return null;
        return isUserCode && leaves ? place.Found("it awaits something with ConfigureAwait(false)") : Visit(place.Deeper, awaited);
    }

    /// <summary>
    /// Returns the Task or IValueTaskSource that the given awaiter wraps, searching its nested structs too. Sets <paramref name="leaves"/>
    /// if the await uses ConfigureAwait(false).
    /// </summary>
    private static object? Awaited(object awaiter, out bool leaves)
    {
        leaves = false;
        object? awaited = null;
        foreach (var field in FieldsOf(awaiter.GetType()))
        {
            var value = field.GetValue(awaiter);
            if (value is ConfigureAwaitOptions options)
                leaves = (options & ConfigureAwaitOptions.ContinueOnCapturedContext) == 0;
            else if (value is bool continues && field.Name.Contains("continueOnCapturedContext", StringComparison.OrdinalIgnoreCase))
                leaves = !continues && awaiter.GetType().Name.StartsWith("ValueTask", StringComparison.Ordinal);
            else if (value is Task || (value is not null && field.Name == "_obj"))
                awaited ??= value;
            else if (value is ValueType && value.GetType() is { IsPrimitive: false, IsEnum: false } inner && IsDotNet(inner))
            {
                var within = Awaited(value, out var leavesWithin);
                (awaited, leaves) = (awaited ?? within, leaves | leavesWithin);
            }
        }
        return awaited;
    }

    /// <summary>Visits a task that no asynchronous method created, such as a delay, a combination of tasks or pooled work.</summary>
    private static Escape? VisitPromise(Position place, Task task)
    {
        for (var type = task.GetType(); type is not null && type != typeof(Task); type = type.BaseType)
            foreach (var field in FieldsOf(type))
                switch (field.GetValue(task))
                {
                    case ITimer timer when IsReal(timer):
                        return place.Found("it waits for real time, as in Task.Delay without computer.Time");
                    case Task other when Visit(place.Deeper, other) is { } found:
                        return found;
                    case IEnumerable<Task?> others:
                        foreach (var other in others)
                            if (Visit(place.Deeper, other) is { } among)
                                return among;
                        break;
                }
        return RunsOnThePool(task) || IsOfPool(task) ? place.Found("it waits for work on the thread pool, as in Task.Run") : null;
    }

    /// <summary>
    /// Returns the unobserved exceptions of the given task. It uses reflection, because reading Task.Exception would mark them as observed.
    /// </summary>
    public static IEnumerable<Exception> UnobservedOf(Task task)
    {
        var holder = ValueOf(ValueOf(task, typeof(Task), "m_contingentProperties"), null, "m_exceptionsHolder");
        return ValueOf(holder, null, "m_isHandled") is false
            && ValueOf(holder, null, "m_faultExceptions") is IEnumerable<ExceptionDispatchInfo> thrown
                ? thrown.Select(static info => info.SourceException)
                : [];
    }

    private static object? ValueOf(object? holder, Type? type, string field) => holder is null
        ? null
        : FieldsOf(type ?? holder.GetType()).FirstOrDefault(known => known.Name == field)?.GetValue(holder);

    private static bool RunsOnThePool(Task task) =>
        ValueOf(task, typeof(Task), "m_action") is Delegate && ValueOf(task, typeof(Task), "m_taskScheduler") == TaskScheduler.Default;

    /// <summary>
    /// Returns whether a task comes from Task.Run with an async delegate. Task.Run sets <c>_lookForOce</c> on its UnwrapPromise, whereas a
    /// plain Unwrap inside the simulation does not.
    /// </summary>
    private static bool IsOfPool(Task task) => task.GetType().Name.StartsWith("UnwrapPromise", StringComparison.Ordinal)
        && ValueOf(task, null, "_lookForOce") is true;

    private static bool HoldsRealTimer(object holder) =>
        holder is ITimer timer
            ? IsReal(timer)
            : FieldsOf(holder.GetType()).Any(field => field.GetValue(holder) is ITimer inner && IsReal(inner));

    private static bool IsReal(ITimer timer) => IsDotNet(timer.GetType());

    private static bool IsDotNet(Type type) => type.Assembly == typeof(object).Assembly;

    private static bool IsOutside(Type type) =>
        type.Namespace is { } space
        && (space.StartsWith("System.Net", StringComparison.Ordinal) || space.StartsWith("System.IO", StringComparison.Ordinal));

    [UnconditionalSuppressMessage(
        "Trimming", "IL2070", Justification = "A field that was trimmed away is not looked at; nothing depends on it.")]
    private static FieldInfo[] FieldsOf(Type type) => type.GetFields(Fields);
}
