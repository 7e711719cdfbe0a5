using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Compiles C# code from documents.</summary>
internal static class Snippet
{
    /// <summary>The implicit usings of an ordinary project.</summary>
    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    /// <summary>The using directives that documentation snippets may omit.</summary>
    private const string Surroundings = """
        using Quorate;
        using Quorate.Hosts.Memory;
        using Quorate.Simulation;
        using Microsoft.AspNetCore.Builder;
        using Microsoft.AspNetCore.Hosting.Server;
        using Microsoft.AspNetCore.Hosting.Server.Features;
        using Microsoft.Extensions.Configuration;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;
        using Xunit;
        """;

    private const string Variables = """
        static readonly QuorateConnection connection = null!;
        static readonly ServiceRegistry registry = null!;
        static readonly CancellationToken cancellationToken;
        static readonly HostApplicationBuilder builder = null!;
        static readonly IServiceCollection services = null!;
        static readonly byte[] data = [];
        static readonly string[] args = [];
        static Task RunBatchesWhileLeading(Leadership leadership, ChaosResource ledger, TimeProvider time) => Task.CompletedTask;
        """;

    /// <summary>The output directory of the integration tests, which has the assemblies that only those tests reference.</summary>
    public static readonly string Integrations =
        Path.GetDirectoryName(QuorateProcess.FileOf("tests/integrations", "Quorate.Tests.Integrations"))!;

    private static readonly ImmutableArray<MetadataReference> References =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Concat(Directory.GetFiles(Integrations, "*.dll"))
            .DistinctBy(Path.GetFileName)
            .Select(static path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>Compiles a complete program.</summary>
    /// <exception cref="InvalidDataException">The program does not compile. The message contains the errors.</exception>
    public static byte[] Program(string code) =>
        Emit(code, OutputKind.ConsoleApplication, out var errors) ?? throw new InvalidDataException(errors);

    /// <summary>Turns statements into a program by adding the usings, connection and builder that they assume.</summary>
    public static string Complete(string code)
    {
        var lines = code.Split('\n').ToLookup(IsUsing);
        return string.Join('\n', (string[])
        [
            Surroundings,
            .. lines[true],
            Assumes("connection") ? """await using var connection = new QuorateConnection("127.0.0.1:2181");""" : "",
            Assumes("builder") ? "var builder = Host.CreateApplicationBuilder();" : "",
            .. lines[false],
        ]);

        bool Assumes(string name) =>
            code.Contains($"{name}.", StringComparison.Ordinal) && !code.Contains($"var {name} ", StringComparison.Ordinal);
    }

    /// <summary>
    /// Tries to compile the snippet as a whole program, as a method body, and as class members. Returns null if any attempt succeeds, or
    /// else the shortest of the three error outputs.
    /// </summary>
    public static string? Errors(string code)
    {
        var lines = code.Split('\n');
        var usings = string.Join('\n', lines.Where(IsUsing));
        var rest = string.Join('\n', lines.Where(static line => !IsUsing(line)));
        string? fewest = null;
        foreach (var (text, kind) in ((string, OutputKind)[])[
            (code, OutputKind.ConsoleApplication),
            ($"{Surroundings}\n{usings}\nstatic class Around {{ {Variables}\nstatic async Task Run() {{\n{rest}\n}} }}",
                OutputKind.DynamicallyLinkedLibrary),
            ($"{Surroundings}\n{usings}\nclass Around {{ {Variables}\n{rest}\n}}", OutputKind.DynamicallyLinkedLibrary)])
        {
            if (Emit(text, kind, out var errors) is not null)
                return null;
            if (fewest is null || errors.Length < fewest.Length)
                fewest = errors;
        }
        return fewest;
    }

    private static bool IsUsing(string line) =>
        line.StartsWith("using ", StringComparison.Ordinal) && !line.Contains('(', StringComparison.Ordinal)
            && !line.Contains('=', StringComparison.Ordinal);

    private static byte[]? Emit(string code, OutputKind kind, out string errors)
    {
        SyntaxTree[] trees = [.. new[] { Usings, code }.Select(static text => CSharpSyntaxTree.ParseText(text))];
        var compilation = CSharpCompilation.Create(
            $"snippet-{Guid.NewGuid():n}", trees, References, new(kind, nullableContextOptions: NullableContextOptions.Enable));
        using var assembly = new MemoryStream();
        var result = compilation.Emit(assembly);
        errors = string.Join('\n', result.Diagnostics.Where(static found => found.Severity == DiagnosticSeverity.Error));
        return result.Success ? assembly.ToArray() : null;
    }
}
