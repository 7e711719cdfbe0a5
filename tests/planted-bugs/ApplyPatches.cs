using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// An MSBuild task that applies unified diffs, so that building the planted bugs does not require git. It accepts both LF and CRLF.
/// Planted.targets compiles this file on its own as an inline task, so it is limited to .NET Standard 2.0.
/// </summary>
public sealed class ApplyPatches : Task
{
    /// <summary>
    /// The source files to patch. Each item's <c>Patch</c> metadata is the path of its diff, and <c>Copy</c> is the path of the patched
    /// output.
    /// </summary>
    [Required]
    public ITaskItem[] Sources { get; set; }

    public override bool Execute()
    {
        foreach (var source in Sources)
        {
            var patch = source.GetMetadata("Patch");
            var lines = File.ReadAllLines(source.ItemSpec).ToList();
            if (!TryApply(File.ReadAllLines(patch), lines))
            {
                Log.LogError($"{patch} no longer fits its source. Run tests/planted-bugs/update: simulation/docs/planted-bugs.md");
                continue;
            }

            var copy = source.GetMetadata("Copy");
            Directory.CreateDirectory(Path.GetDirectoryName(copy));
            File.WriteAllText(copy, string.Join("\n", lines) + "\n");
        }
        return !Log.HasLoggedErrors;
    }

    private static bool TryApply(string[] patch, List<string> lines)
    {
        foreach (var hunk in HunksOf(patch))
        {
            // Edits earlier in the file may have shifted the hunk. Like git, apply it at the match nearest to its recorded line number.
            var matches = Enumerable.Range(0, lines.Count).Where(line => hunk.Matches(lines, line)).ToList();
            if (matches.Count == 0)
                return false;

            var start = matches.OrderBy(line => Math.Abs(line - hunk.Start)).First();
            lines.RemoveRange(start, hunk.Before.Count);
            lines.InsertRange(start, hunk.After);
        }
        return true;
    }

    private static List<Hunk> HunksOf(string[] patch)
    {
        var hunks = new List<Hunk>();
        foreach (var line in patch)
        {
            if (line.StartsWith("@@", StringComparison.Ordinal))
                hunks.Add(new Hunk(line));
            else if (hunks.Count > 0)
                hunks[hunks.Count - 1].Add(line);
        }
        return hunks;
    }

    private sealed class Hunk
    {
        /// <param name="header">A line such as <c>@@ -196,6 +198,8 @@</c>.</param>
        public Hunk(string header) => Start = int.Parse(header.Split('+')[1].Split(',', ' ')[0]) - 1;

        /// <summary>The zero-based line at which this hunk is expected to start, after the earlier hunks have been applied.</summary>
        public int Start { get; }

        public List<string> Before { get; } = new List<string>();

        public List<string> After { get; } = new List<string>();

        public void Add(string line)
        {
            // Treat an empty patch line as an empty context line, because an editor may have trimmed its leading space.
            var mark = line.Length == 0 ? ' ' : line[0];
            var text = line.Length == 0 ? "" : line.Substring(1);
            if (mark == ' ' || mark == '-')
                Before.Add(text);
            if (mark == ' ' || mark == '+')
                After.Add(text);
        }

        public bool Matches(List<string> lines, int start) =>
            start + Before.Count <= lines.Count && lines.GetRange(start, Before.Count).SequenceEqual(Before);
    }
}
