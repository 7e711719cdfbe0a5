using System.Globalization;

namespace Quorate;

/// <summary>The HTTP headers that senders and receivers share: hosts/docs/dotnet/fencing.md#the-http-protocol.</summary>
internal static class FencingHeaders
{
    public const string Token = "Fencing-Token", HighestToken = "Fencing-Token-Highest", Resource = "Fencing-Resource";

    public static string Format(long token) => token.ToString(CultureInfo.InvariantCulture);

    public static bool TryParse(string? text, out long token) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out token);
}
