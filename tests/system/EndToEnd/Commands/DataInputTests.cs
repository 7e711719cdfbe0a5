namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests that quorate's commands never silently alter their input: they store the exact bytes, or fail without writing.</summary>
[Slow]
public sealed class DataInputTests(JobShell shell) : IClassFixture<JobShell>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(@"$QUORATE set $JOB $'M\xfcller'")]
    [InlineData(@"$QUORATE set $JOB new --auth $'digest:a:\xb6\xa9'")]
    [InlineData(@"QUORATE_AUTH=$'digest:a:\xff' $QUORATE set $JOB new")]
    [InlineData(@"$QUORATE register $'\xff' http://127.0.0.1:1 -- $QUORATE set $JOB new")]
    [InlineData(@"printf 'set %s M\xfcller\n' $JOB | LC_ALL=C $QUORATE shell")]
    [InlineData(@"printf 'set %s \xe8\xae' $JOB | LC_ALL=C.UTF-8 $QUORATE shell")]
    [InlineData(@"printf 'set %s M\xfcller\nquit\n' $JOB | LC_ALL=C.UTF-8 terminal ""stty cols 200 rows 50; $QUORATE shell""; cat screen")]
    public async Task Command_arguments_and_shell_input_that_are_not_valid_UTF8_are_rejected(string command)
    {
        var output = await shell.Run($"$QUORATE create $JOB old; {command}; $QUORATE get $JOB");
        Assert.Contains("is not valid UTF-8", output, StringComparison.Ordinal);
        Assert.EndsWith("old", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(@"$QUORATE create $JOB $'\xef\xbf\xbd'", "ef bf bd")]
    [InlineData(@"printf '# \xff\ncreate %s \xef\xbf\xbd\n' $JOB | LC_ALL=C $QUORATE shell", "ef bf bd")]
    [InlineData(@"printf '\xb6\xa9' | $QUORATE create $JOB -", "b6 a9")]
    public async Task A_literal_replacement_character_and_binary_standard_input_are_stored_unchanged(string command, string bytes) =>
        Assert.Equal(bytes, await shell.Run($"{command} >/dev/null; $QUORATE get $JOB | od -An -tx1"));

    [Fact]
    public async Task The_servers_jute_maxbuffer_determines_the_maximum_data_size()
    {
        // A setData request for /a has 22 bytes besides the data: the header, the path, two length fields and the version.
        const int RequestBytes = 3_000_000, Longest = RequestBytes - 22;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        server.Configure("jute.maxbuffer", $"{RequestBytes}");
        await server.Start(Cancel);

        Assert.Equal((0, ""), await Write("create", 2_000_000));
        Assert.Equal((0, ""), await Write("set", Longest));
        var (code, errors) = await Write("set", Longest + 1);
        Assert.Equal(1, code);
        Assert.Matches("^quorate: Nothing was written to /a: .* raise jute.maxbuffer", errors);
        Assert.Equal(Longest, (await QuorateProcess.Run(Cancel, "get", "/a", "--server", server.Endpoint)).Output.Length);

        async Task<(int, string)> Write(string verb, int length)
        {
            var file = Path.Combine(server.Folder, "input");
            await File.WriteAllTextAsync(file, new string('a', length), Cancel);
            var result = await QuorateProcess.Run(Cancel, verb, "/a", "--file", file, "--server", server.Endpoint);
            return (result.Code, result.Errors);
        }
    }
}
