using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// A task of the build that applies unified diffs, so that the tests need no git. It accepts any line ends. MSBuild compiles this file
/// by itself, for .NET Standard 2.0 (Planted.targets).
/// </summary>
public sealed class ApplyPatches : Task
{
    /// <summary>The sources. The metadata Patch names the diff of a source, and Copy the file to write.</summary>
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
            // Code above a hunk may have changed. As in git, the match that is nearest to the recorded line counts.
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

        /// <summary>The index of the first line, once the hunks above are applied.</summary>
        public int Start { get; }

        public List<string> Before { get; } = new List<string>();

        public List<string> After { get; } = new List<string>();

        public void Add(string line)
        {
            // An editor may have trimmed the space that marks an empty line of context.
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
