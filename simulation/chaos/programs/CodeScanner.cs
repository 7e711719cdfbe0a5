using System.Diagnostics.CodeAnalysis;

namespace Quorate.Simulation.Programs;

/// <summary>
/// Scans the code of a world, its programs and the methods that they call for calls that return real time or randomness
/// (<see cref="RealWorldCalls"/>). Such calls cannot be detected at run time.
/// </summary>
/// <remarks>
/// Scanned code may or may not run. So the scanner reads only the user's own code (<see cref="UserCode"/>), and no static constructors,
/// since they run only once and not in each world. It skips what it cannot resolve. Hash codes (<see cref="HashCodes"/>) are permitted in
/// GetHashCode and in methods that it calls, since hash tables need them.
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

    /// <summary>Returns a description of the first call that leaves the simulation, or null.</summary>
    /// <param name="test">Describes the world.</param>
    /// <param name="programs">The programs on the computers.</param>
    /// <param name="trusted">Types whose code is not scanned.</param>
    public static string? Scan(Delegate test, IEnumerable<Delegate> programs, IReadOnlyCollection<Type> trusted)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
            return null;   // the instructions are no longer available
        var reading = new CodeScanner(new(test.Method.Module.Assembly, trusted));
        reading.Add(test);
        foreach (var program in programs)
            reading.Add(program);
        while (reading._toRead.TryDequeue(out var next))
            if (reading.ScanMethod(next.Method, next.IsOfHash) is { } found)
                return found;
        return null;
    }

    /// <summary>Adds a delegate and the delegates in its closure.</summary>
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
    /// <param name="isOfHash">Whether GetHashCode calls the method.</param>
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

    /// <summary>Adds the virtual methods of a created object, since other code can call them without naming them.</summary>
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

    /// <summary>Resolves a token, or returns null if that is not possible.</summary>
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
            return null;   // created at run time
        }
    }
}
