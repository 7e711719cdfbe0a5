using System.Formats.Tar;
using System.IO.Compression;
using System.Text.RegularExpressions;
using Quorate.Kernel.Primitives;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Tests the linearizability checker against Porcupine's published histories and verdicts.</summary>
public sealed class PublishedHistoryTests
{
    private const int StepsMax = 2_000_000;

    private static readonly Regex JepsenLine =
        new(@"- (?<client>\d+)\s+:(?<type>\w+)\s+:(?<verb>\w+)\s+(\[(?<expected>\d+) )?(?<value>\d*)");

    private static readonly Regex StoreLine =
        new(""":process (?<client>\d+), :type :(?<type>\w+), :f :(?<verb>\w+), :key "(?<key>\w+)", :value (nil|"(?<value>.*)")""");

    [Fact]
    public void The_linearizability_checker_agrees_with_Porcupine_on_all_108_published_histories()
    {
        var files = Unpack();
        var published = files["verdicts.tsv"].Select(line => line.Split('\t')).Select(row => (File: row[0], (bool?)bool.Parse(row[1])));
        Assert.Equal(108, published.Count());
        Assert.Equal(published, published.Select(row => (row.File, Judge(files[row.File]))));
    }

    private static bool? Judge(string[] lines)
    {
        bool? verdict = true;
        foreach (var key in Parse(lines).GroupBy(candidate => candidate.Operation.Key).OrderBy(key => key.Count()))
            if ((verdict &= new LinearizationSearch<Cell, Command>([.. key], StepsMax).Run(new("", 0))) == false)
                break;
        return verdict;
    }

    private static List<Candidate<Command>> Parse(string[] lines)
    {
        var (candidates, pending) = (new List<Candidate<Command>>(), new Dictionary<string, int>());
        foreach (var (time, line) in lines.Index())
        {
            var match = (line.StartsWith('{') ? StoreLine : JepsenLine).Match(line);
            Assert.True(match.Success, line);
            var command = new Command(Field("type"), Field("verb"), Field("key"), Field("expected"), Field("value"));
            if (command.Type == "invoke")
            {
                pending[Field("client")] = candidates.Count;
                candidates.Add(new(command, time, long.MaxValue));
            }
            else if (command.Type != "info" && pending[Field("client")] is var at)
                candidates[at] = new(command, candidates[at].Call, time);

            string Field(string name) => match.Groups[name].Value;
        }
        return candidates;
    }

    private static Dictionary<string, string[]> Unpack()
    {
        var path = Path.Combine(AppContext.BaseDirectory, "EndToEnd", "FaultRuns", "vectors", "histories.tar.gz");
        using var archive = new TarReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        var files = new Dictionary<string, string[]>();
        while (archive.GetNextEntry() is { } entry)
            files[entry.Name] =
                new StreamReader(entry.DataStream ?? Stream.Null).ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return files;
    }

    /// <summary>
    /// An operation from a published history. <c>Type</c> is its outcome, "ok" or "fail", and stays "invoke" if the outcome is unknown.
    /// </summary>
    private sealed record Command(string Type, string Verb, string Key, string Expected, string Value);

    /// <summary>A string register with read, write, append and compare-and-set.</summary>
    private readonly record struct Cell(string Text, ulong Fingerprint) : ISequentialModel<Cell, Command>
    {
        public bool TryStep(Command operation, out Cell next)
        {
            next = operation.Verb switch
            {
                "append" => Append(operation.Value),
                "read" or "get" => this,
                "cas" when Text != operation.Expected => this,
                _ => new Cell("", 0).Append(operation.Value),
            };
            return (operation.Verb, operation.Type) switch
            {
                ("read" or "get", "ok") => Text == operation.Value,
                ("cas", "ok") => Text == operation.Expected,
                ("cas", "fail") => Text != operation.Expected,
                _ => true,
            };
        }

        private Cell Append(string more) => new(Text + more, more.Aggregate(Fingerprint, (hash, letter) => Hash64.Bits(hash + letter)));
    }
}
