using System.Diagnostics.CodeAnalysis;

namespace Quorate.Simulation.Programs;

/// <summary>
/// Finds nondeterministic calls, which read real time or randomness (<see cref="RealWorldCalls"/>), because the simulator cannot detect
/// them at run time. It scans the IL of a chaos test, of its programs, and of every method that they call.
/// </summary>
/// <remarks>
/// A call that is found may never actually run. To limit false reports, the scanner reads only the user's own code
/// (<see cref="UserCode"/>). It skips static constructors, which run once per process rather than once per seed, and anything that it
/// cannot resolve. Hash codes (<see cref="HashCodes"/>) are permitted in GetHashCode and in the methods that it calls, since hash tables
/// need them.
/// </remarks>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "What was trimmed away is not read; nothing depends on it.")]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "As above.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "As above.")]
internal sealed class CodeScanner(UserCode own)
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly Queue<(MethodBase Method, bool IsOfHash)> _toRead = new();
    private readonly HashSet<(MethodBase Method, bool IsOfHash)> _methods = [];
    private readonly HashSet<object> _targets = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns a description of the first nondeterministic call in the given code, or null if there is none.</summary>
    /// <param name="test">The test body, which sets up the world.</param>
    /// <param name="programs">The programs on the computers.</param>
    /// <param name="trusted">Types whose code is not scanned.</param>
    public static string? Scan(Delegate test, IEnumerable<Delegate> programs, IReadOnlyCollection<Type> trusted)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
            return null;   // A Native AOT build has no IL to scan.
        var reading = new CodeScanner(new(test.Method.Module.Assembly, trusted));
        reading.Add(test);
        foreach (var program in programs)
            reading.Add(program);
        while (reading._toRead.TryDequeue(out var next))
            if (reading.ScanMethod(next.Method, next.IsOfHash) is { } found)
                return found;
        return null;
    }

    /// <summary>Queues the given delegate's method for scanning, along with any delegates that its closure has captured.</summary>
    private void Add(Delegate code)
    {
        Add(code.Method);
        if (code.Target is { } target)
            AddClosure(target);
    }

    private void AddClosure(object closure)
    {
        if (!closure.GetType().IsDefined(typeof(CompilerGeneratedAttribute)) || !_targets.Add(closure))
            return;
        foreach (var field in closure.GetType().GetFields(Declared))
            if (field.GetValue(closure) is Delegate carried)
                Add(carried);
            else if (field.GetValue(closure) is { } outer)
                AddClosure(outer);
    }

    /// <param name="method">The method to scan.</param>
    /// <param name="isOfHash">
    /// Whether the method was reached from a GetHashCode implementation, in which case it may use hash codes.
    /// </param>
    private void Add(MethodBase method, bool isOfHash = false)
    {
        if (method.DeclaringType is not { } type || !own.Has(type) || Definition(method) is not { } definition)
            return;
        isOfHash |= HashCodes.IsImplementation(definition);
        if (!_methods.Add((definition, isOfHash)))
            return;
        _toRead.Enqueue((definition, isOfHash));
        if (definition.GetCustomAttribute<StateMachineAttribute>() is { } machine)
            AddVirtuals(machine.StateMachineType, isOfHash);
        if (definition is ConstructorInfo { IsStatic: false, DeclaringType: { } made })
            AddVirtuals(made, isOfHash);
    }

    /// <summary>
    /// Queues all virtual methods of a type that the scanned code instantiates. They can be called through a base class or an interface, so
    /// no call instruction needs to name them.
    /// </summary>
    private void AddVirtuals(Type type, bool isOfHash)
    {
        foreach (var method in type.GetMethods(Declared))
            if (method.IsVirtual)
                Add(method, isOfHash);
    }

    private string? ScanMethod(MethodBase method, bool isOfHash)
    {
        Type? receiver = null;
        foreach (var (instruction, token) in IlInstructions.Tokens(method.GetMethodBody()?.GetILAsByteArray()))
        {
            var member = Named(method, token);
            if (member is MethodBase called)
            {
                if ((RealWorldCalls.DescribeCall(called) ?? (isOfHash ? null : HashCodes.DescribeCall(called, receiver))) is { } message)
                    return $"{MethodNames.Of(method)} calls {message} If that code never runs in this world, call "
                        + $"world.Trust(typeof({UserCode.Outermost(method.DeclaringType!).Name})).";
                Add(called, isOfHash);
            }
            receiver = instruction == IlInstructions.Constrained ? member as Type : null;
        }
        return null;
    }

    /// <summary>
    /// Resolves a metadata token in the IL of <paramref name="caller"/> to its type, method or field. Returns null if that fails.
    /// </summary>
    private static MemberInfo? Named(MethodBase caller, int token)
    {
        try
        {
            return caller.Module.ResolveMember(
                token, caller.DeclaringType?.GetGenericArguments(), caller.IsGenericMethod ? caller.GetGenericArguments() : null);
        }
        catch (Exception problem) when (
            problem is ArgumentException or TypeLoadException or MissingMemberException or IOException or BadImageFormatException)
        {
            return null;
        }
    }

    private static MethodBase? Definition(MethodBase method)
    {
        try
        {
            return method.Module.ResolveMethod(method.MetadataToken);
        }
        catch (Exception problem) when (problem is ArgumentException or InvalidOperationException)
        {
            return null;   // The method was generated at run time, so it has no metadata to scan.
        }
    }
}
