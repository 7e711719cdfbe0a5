using Quorate.Hosts.Embedded;
using Quorate.Tests.Repository.Purity;

namespace Quorate.Tests.Hosts.Health;

/// <summary>
/// Tests that the health rules are pure: they use no files, sockets, clocks or tasks, and do not depend on the code in admin/ that collects
/// their input.
/// </summary>
public sealed class HealthPurityTests
{
    /// <summary>
    /// Exceptions to the forbidden types. The System.Net types are plain data, and <c>Environment</c> is allowed because compiler-generated
    /// iterators read the thread id from it.
    /// </summary>
    private static readonly string[] Allowed =
    [
        "System.Net.IPAddress", "System.Net.IPEndPoint", "System.Net.Sockets.SocketError", "System.Environment",
    ];

    [Fact]
    public void Health_rules_use_no_files_sockets_clocks_or_tasks()
    {
        using var assembly = new CompiledAssembly(typeof(Problem).Assembly.Location);
        var health = TypesIn(assembly, "health");
        Assert.Contains(health, static type => type.Name == nameof(MemberRules));
        Assert.Empty(ForbiddenIn(assembly, health));
        Assert.DoesNotContain(assembly.MembersUsedBy(health), static member =>
            member.StartsWith("System.Environment::", StringComparison.Ordinal)
            && member != "System.Environment::get_CurrentManagedThreadId");
    }

    [Fact]
    public void Health_rules_do_not_depend_on_the_admin_code_that_collects_their_input()
    {
        using var assembly = new CompiledAssembly(typeof(Problem).Assembly.Location);
        var (health, admin) = (TypesIn(assembly, "health"), TypesIn(assembly, "admin"));
        Assert.DoesNotContain(assembly.TypeReferences(), pair => health.Contains(pair.From) && admin.Contains(pair.To));
    }

    [Theory]
    [InlineData("System.IO.File"), InlineData("System.Threading.Tasks.Task"), InlineData("System.DateTimeOffset::get_UtcNow")]
    public void The_purity_check_detects_the_known_use_of_files_tasks_and_clocks_in_admin_code(string what)
    {
        using var assembly = new CompiledAssembly(typeof(Problem).Assembly.Location);
        Assert.Contains(what, ForbiddenIn(assembly, TypesIn(assembly, "admin")));
    }

    private static HashSet<TypeName> TypesIn(CompiledAssembly assembly, string folder) =>
        [.. assembly.Folders().Where(type => Path.GetFileName(type.Value) == folder).Select(static type => type.Key)];

    private static IEnumerable<string> ForbiddenIn(CompiledAssembly assembly, HashSet<TypeName> types) =>
        Forbidden.UsedBy(assembly, types).Except(Allowed).Where(static name => !name.StartsWith("System.Linq.", StringComparison.Ordinal));
}
