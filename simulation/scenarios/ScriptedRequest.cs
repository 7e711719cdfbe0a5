using System.Text.RegularExpressions;

namespace Quorate.Simulation;

/// <summary>A request that a scenario spells out field by field, as in <c>send 3s delete /a -1 -> noNode</c>.</summary>
/// <param name="Text">The words after "send".</param>
/// <param name="At">The earliest time to send the request, by the simulator's clock rather than the client's drifting clock.</param>
/// <param name="Op">The operation.</param>
/// <param name="Record">The request's fields in ZooKeeper's wire format (Jute).</param>
/// <param name="Expected">The result that the reply must have, or null for any that the checkers accept.</param>
internal sealed partial record ScriptedRequest(string Text, TimeSpan At, OpCode Op, byte[] Record, ErrorCode? Expected)
{
    public static ScriptedRequest Parse(ReadOnlySpan<string> words)
    {
        if (words is not [var at, var op, .. var fields])
            throw new FormatException("a request needs a time and an operation, as in: send 3s delete /a -1");
        ErrorCode? expected = fields is [.., "->", var name] ? ScenarioValueText.ParseName<ErrorCode>(name, "result") : null;
        var writer = new JuteWriter(new());
        var text = Group().Replace(
            string.Join(' ', expected is null ? fields : fields[..^2]), static it => Repeat(it.Groups[1] + " ", it.Groups[2].Value));
        foreach (var field in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            if (field is "yes" or "no")
                writer.Bool(field == "yes");
            else if (field is [>= '0' and <= '9' or '-', .., 'L'])
                writer.Long(ScenarioValueText.ParseNumber(field[..^1]));
            else if (field is [>= '0' and <= '9' or '-', ..])
                writer.Int(ScenarioValueText.ParseInt(field));
            else
                writer.Buffer(Encoding.UTF8.GetBytes(field.Split('*') is [var part, var times] ? Repeat(part, times) : field.Trim('"')));
        return new(
            string.Join(' ', words), ScenarioValueText.ParseSpan(at), ScenarioValueText.ParseName<OpCode>(op, "request"),
            writer.Arena.Written.ToArray(), expected);
    }

    private static string Repeat(string text, string times) => string.Concat(Enumerable
        .Range(0, Math.Max(0, ScenarioValueText.ParseInt(times))).Select(i => text.Replace("$", $"{i}", StringComparison.Ordinal)));

    [GeneratedRegex(@"\((.*?)\)\*(\d+)")]
    private static partial Regex Group();
}
