namespace Quorate.Simulation.Programs;

/// <summary>
/// Identifies the code that the user has written and can change: the test's assembly, and the other projects of the same build. It excludes
/// .NET, Quorate and NuGet packages.
/// </summary>
internal sealed class UserCode(Assembly home, IReadOnlyCollection<Type> trusted)
{
    private const string OwnPrefix = "Quorate.";

    private readonly HashSet<string> _projects = Projects();

    /// <summary>
    /// Returns whether the given type is part of the user's code, and has not been excluded from scanning with <c>ChaosWorld.Trust</c>.
    /// </summary>
    public bool Has(Type type) =>
        (type.Assembly == home || (type.Assembly.GetName().Name is { } name && _projects.Contains(name)))
            && !trusted.Contains(Outermost(type));

    /// <summary>Returns the outermost type that contains a type, or the type itself.</summary>
    public static Type Outermost(Type type)
    {
        while (type.DeclaringType is { } outer)
            type = outer;
        return type.IsGenericType ? type.GetGenericTypeDefinition() : type;
    }

    /// <summary>Returns the assemblies that the .deps.json files list as projects; empty if there is no such file.</summary>
    private static HashSet<string> Projects()
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (var file in Directory.EnumerateFiles(AppContext.BaseDirectory, "*.deps.json"))
            try
            {
                using var text = JsonDocument.Parse(File.ReadAllBytes(file));
                Collect(text.RootElement, found);
            }
            catch (Exception problem) when (problem is JsonException or InvalidOperationException or KeyNotFoundException or IOException)
            {
                // Skip a .deps.json file that is unreadable or not in the format that the SDK writes.
            }
        return found;
    }

    private static void Collect(JsonElement dependencies, HashSet<string> found)
    {
        var libraries = dependencies.GetProperty("libraries");
        foreach (var target in dependencies.GetProperty("targets").EnumerateObject())
            foreach (var library in target.Value.EnumerateObject())
                if (libraries.TryGetProperty(library.Name, out var kind) && kind.GetProperty("type").GetString() == "project"
                    && library.Value.TryGetProperty("runtime", out var files))
                    foreach (var name in files.EnumerateObject().Select(static file => Path.GetFileNameWithoutExtension(file.Name)))
                        if (!name.StartsWith(OwnPrefix, StringComparison.Ordinal))
                            found.Add(name);
    }
}
