namespace Quorate.Cli.Data;

/// <summary>quorate quota: shows, sets or removes the quota of a subtree.</summary>
/// <remarks>
/// A quota for /a/b is a pair of znodes below /zookeeper/quota/a/b: the limits, which a client writes, and the usage, which the servers
/// keep (kernel/docs/semantics.md#quotas).
/// </remarks>
internal static class Quota
{
    private const string Folder = "/zookeeper/quota", LimitsName = "/zookeeper_limits", StatsName = "/zookeeper_stats";

    private static readonly (string Key, string Name, string Description)[] Limits =
    [
        ("count", "--count", "Soft limit on the znode count. Requests are not rejected."),
        ("bytes", "--bytes", "Soft limit on the data size, in bytes. Requests are not rejected."),
        ("countHardLimit", "--hard-count", "Hard limit on the znode count. Creates that exceed it are rejected if enforceQuota is set."),
        ("byteHardLimit", "--hard-bytes",
            "Hard limit on the data size, in bytes. Writes that exceed it are rejected if enforceQuota is set."),
    ];

    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The root of the subtree." };
        var remove = new Option<bool>("--remove") { Description = "Remove the quota." };
        var options = Array.ConvertAll(
            Limits, static limit => new Option<long?>(limit.Name) { Description = limit.Description, HelpName = "N" });
        return DataCommand.Create(
            "quota", "Shows, sets or removes the quota on a subtree.", [path, .. options, remove],
            async (client, parsed, output, cancel) =>
            {
                var folder = Folder + parsed.GetValue(path)!.TrimEnd('/');
                if (folder.Length == Folder.Length)
                    throw new StartRefusedException("The root znode cannot have a quota.");
                if (parsed.GetValue(remove))
                {
                    await client.Transaction().Delete(folder + StatsName).Delete(folder + LimitsName).CommitAsync(cancel);
                    return;
                }
                var wanted = Limits.Zip(options, (limit, option) => (limit.Key, Value: parsed.GetValue(option)))
                    .Where(static limit => limit.Value is not null).ToArray();
                if (wanted.Length > 0)
                {
                    await SetLimits(client, parsed.GetValue(path)!, folder, wanted, cancel);
                    output.Changes = $"set the quota on {parsed.GetValue(path)}";
                }
                await Show(client, folder, output, cancel);
            });
    }

    private static async Task SetLimits(
        QuorateSession client, string path, string folder, (string Key, long? Value)[] wanted, CancellationToken cancel)
    {
        if (await client.ExistsAsync(path, cancel) is null)
            throw new NoNodeException(OpCode.Exists, path);
        var limits = await client.ExistsAsync(folder + LimitsName, cancel) is null
            ? [] : Parse((await client.GetDataAsync(folder + LimitsName, cancel)).Data);
        foreach (var (key, value) in wanted)
            limits[key] = value!.Value;
        var text = Encoding.ASCII.GetBytes(string.Join(',', limits.Select(static limit => $"{limit.Key}={limit.Value}")));
        if (await client.ExistsAsync(folder + LimitsName, cancel) is null)
            await Ancestors.CommitWith(
                client, folder + LimitsName, acl: null,
                it => it.Create(folder + LimitsName, text).Create(folder + StatsName, "count=0,bytes=0"u8.ToArray()), cancel);
        else
            await client.SetDataAsync(folder + LimitsName, text, cancellationToken: cancel);
    }

    private static async Task Show(QuorateSession client, string folder, DataOutput output, CancellationToken cancel)
    {
        if (await client.ExistsAsync(folder + LimitsName, cancel) is null)
            throw new StartRefusedException($"{folder[Folder.Length..]} has no quota.");
        var limits = Parse((await client.GetDataAsync(folder + LimitsName, cancel)).Data);
        var usage = Parse((await client.GetDataAsync(folder + StatsName, cancel)).Data);
        if (output.IsJson)
            output.Json(json =>
            {
                foreach (var (name, values) in new[] { ("limits", limits), ("usage", usage) })
                {
                    json.WriteStartObject(name);
                    foreach (var (key, value) in values)
                        json.WriteNumber(key, value);
                    json.WriteEndObject();
                }
            });
        else
            foreach (var (key, name, _) in Limits)
                if (limits.TryGetValue(key, out var limit))
                    output.Line($"{name[2..],-11} "
                        + $"{usage.GetValueOrDefault(key.StartsWith("count", StringComparison.Ordinal) ? "count" : "bytes")} of {limit}");
    }

    /// <summary>
    /// Parses the key=value pairs in a quota znode. Negative values are skipped, because ZooKeeper writes −1 for a limit that is not set.
    /// </summary>
    private static Dictionary<string, long> Parse(byte[] data)
    {
        var values = new Dictionary<string, long>();
        foreach (var pair in Encoding.ASCII.GetString(data).Split(',', ';'))
            if (pair.Split('=') is [var key, var text, ..]
                && long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) && value >= 0)
                values[key] = value;
        return values;
    }
}
