using System.Runtime.InteropServices.JavaScript;
using System.Runtime.Versioning;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorate.Simulation.Stories;

namespace Quorate.Play;

/// <summary>Exposes <see cref="Playthrough"/> to the page's JavaScript.</summary>
[SupportedOSPlatform("browser")]
internal static partial class Simulator
{
    private static Playthrough? _playthrough;

    [JSExport]
    public static bool IsStory(string name) => StoryCatalog.All.Any(story => story.Name == name);

    [JSExport]
    public static void Open(string story) => _playthrough = new(StoryCatalog.Find(story));

    [JSExport]
    public static bool IsMove(string text) => _playthrough!.IsMove(text);

    [JSExport]
    public static void Advance(string? move) => _playthrough!.Advance(move);

    [JSExport]
    public static string Read() => JsonSerializer.Serialize(_playthrough!.Read(), FrameJson.Default.Frame);

    [JSExport]
    public static string Finish() => _playthrough!.Finish();

    private static void Main()
    {
        // The SDK needs an entry point. The page calls only the exported functions.
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true)]
[JsonSerializable(typeof(Frame))]
internal sealed partial class FrameJson : JsonSerializerContext;
