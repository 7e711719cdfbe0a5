using System.Buffers;

namespace Quorate.Simulation.Drawing;

/// <summary>
/// Writes the JSON for the script of the page. It consists of arrays of numbers, and texts are indexes into a list, since most of them
/// occur often. Times are in microseconds.
/// </summary>
internal abstract class PageJson
{
    private const int CharactersMax = 400;

    private readonly OrderedDictionary<string, int> _words = new(StringComparer.Ordinal);

    /// <summary>Returns the JSON text. Characters with a meaning in HTML are escaped.</summary>
    public string Json()
    {
        var bytes = new ArrayBufferWriter<byte>(1 << 20);
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            WriteContent(json);
            json.WriteStartArray("words");
            foreach (var word in _words.Keys)
                json.WriteStringValue(word);
            json.WriteEndArray();
            json.WriteEndObject();
        }
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    /// <summary>Writes everything but the texts.</summary>
    protected abstract void WriteContent(Utf8JsonWriter json);

    /// <summary>Returns the index of a text.</summary>
    protected int Word(string text) => _words.TryAdd(text, _words.Count) ? _words.Count - 1 : _words[text];

    /// <summary>Returns the beginning of a long text.</summary>
    protected static string Clip(string text) => text.Length <= CharactersMax ? text : text[..CharactersMax] + "…";

    /// <summary>Describes a write or a flush.</summary>
    protected static string DiskText(EffectKind kind, DiskPlace place)
    {
        var file = place.File.Kind is DiskFileKind.Journal or DiskFileKind.Snapshot
            ? $"{ScenarioValueText.Name(place.File.Kind)} {place.File.Number}"
            : ScenarioValueText.Name(place.File.Kind);
        return kind == EffectKind.DiskFlush
            ? $"flush {file}"
            : $"write {place.Length} bytes to {file} at {place.Offset}";
    }

    /// <summary>Writes an array of arrays.</summary>
    protected static void Rows<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> write)
    {
        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartArray();
            write(json, item);
            json.WriteEndArray();
        }
        json.WriteEndArray();
    }

    protected static void NumberList(Utf8JsonWriter json, ReadOnlySpan<long> numbers)
    {
        json.WriteStartArray();
        Numbers(json, numbers);
        json.WriteEndArray();
    }

    /// <summary>Writes numbers into an array.</summary>
    protected static void Numbers(Utf8JsonWriter json, params ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers)
            json.WriteNumberValue(number);
    }
}
