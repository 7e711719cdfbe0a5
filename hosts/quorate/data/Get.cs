namespace Quorate.Cli.Data;

/// <summary>quorate get: prints the data of a znode.</summary>
internal static class Get
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode." };
        var stat = new Option<bool>("--stat") { Description = "Print versions, timestamps and sizes after the data." };
        return DataCommand.Create(
            "get", "Prints a znode's data, byte for byte. On a terminal, control characters are escaped.", [path, stat],
            async (client, parsed, output, cancel) =>
            {
                var znode = await client.GetDataAsync(parsed.GetValue(path)!, cancel);
                if (output.IsJson)
                {
                    output.Json(json =>
                    {
                        json.WriteString("path", parsed.GetValue(path));
                        DataOutput.DataMember(json, znode.Data);
                        DataOutput.StatMember(json, znode.Stat);
                    });
                    return;
                }
                output.Data(znode.Data);
                if (!parsed.GetValue(stat))
                    return;
                if (Console.IsOutputRedirected && znode.Data is [.., not (byte)'\n'])
                    output.Line("");
                output.StatLines(znode.Stat);
            });
    }
}
