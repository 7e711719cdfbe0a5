using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Quorate.Mutation;

namespace Quorate.Tests.Repository.Mutations;

/// <summary>
/// Tests mutant generation by compiling all mutants of a small method into one assembly and activating them one at a time.
/// </summary>
[Slow]
public sealed class MutationSiteTests
{
    [Fact]
    public void Each_mutant_makes_its_own_change_and_no_other()
    {
        var results = RunEachMutant("""
            var text = "";
            foreach (var n in new[] { 1, 2, 3, 4 })
                if (n > 2 && n != 4) text += "y"; else text += "n";
            return text;
            """);
        string[] expected =
        [
            "unmutated: nnyn", "True n > 2 && n != 4: yyyy", "False n > 2 && n != 4: nnnn", "True n > 2: yyyn", "True n != 4: nnyy",
            "Boundary n > 2: nyyn", "Omit text += \"y\";: nnn", "Omit text += \"n\";: y",
        ];
        Assert.Equal(expected, results);
    }

    [Fact]
    public void A_mutant_that_loops_forever_is_reported_as_a_hang_even_inside_a_catch_all() => Assert.Equal(
        ["unmutated: done", "Omit n++;: Hang"], RunEachMutant("""var n = 0; try { while (n != 3) n++; } catch { } return "done";"""));

    [Fact]
    public void Assertions_and_assignments_required_for_compilation_are_not_mutated() => Assert.Equal(
        ["unmutated: a"], RunEachMutant("""string text; text = "a"; Invariant.Holds(text.Length > 0); return text;"""));

    [Theory]
    [InlineData("kernel/Raft.cs", "CheckQuorum", 1)]
    [InlineData("kernel/Blobs.cs", "CheckInvariants", 0)]
    [InlineData("kernel/Raft.Invariants.cs", "CheckPeers", 0)]
    [InlineData("kernel/Tree.Audit.cs", "CheckChildren", 0)]
    public void Invariant_checks_have_no_mutants(string path, string method, int expected)
    {
        var source = CSharpSyntaxTree.ParseText(
            $$"""class Part { void {{method}}(int n) { n++; } }""", path: path, cancellationToken: TestContext.Current.CancellationToken);
        Assert.Equal(expected, MutationSite.In(source).Count());
    }

    private static List<string> RunEachMutant(string body)
    {
        var source = CSharpSyntaxTree.ParseText($$"""
            public static class Subject { public static string Run() { {{body}} } }
            static class Invariant { public static void Holds(bool condition) { } }
            """);
        var compilation = MutatedKernel.Compile("Subject", [source]);
        var sample = MutationSite.In(source).Where(site => site.CompilesIn(compilation)).ToList();
        using var image = new MemoryStream();
        var emitted = compilation.ReplaceSyntaxTree(source, MutationSite.Apply(source, sample)).Emit(image);
        Assert.DoesNotContain(emitted.Diagnostics, static it => it.Severity == DiagnosticSeverity.Error);
        var method = Assembly.Load(image.ToArray()).GetType("Subject")!.GetMethod("Run")!.CreateDelegate<Func<string>>();
        return [$"unmutated: {Run()}", .. sample.Select((site, number) => $"{site.Operator} {site.Code}: {Run(number)}")];

        string? Run(params int[] active) => MutantSwitch.Run(new(new(), active, IterationsMax: 100), sample.Count, method).Failure;
    }
}
