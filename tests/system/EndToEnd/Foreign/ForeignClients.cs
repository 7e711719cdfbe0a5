using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Foreign clients, with scripts in their own languages, and a server in a separate process. The same scripts run against the real
/// ZooKeeper, which reveals wrong expectations in a script.
/// </summary>
public abstract class ForeignClients
{
    private protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("create_read")]
    [InlineData("watches")]
    [InlineData("ephemerals")]
    [InlineData("transactions")]
    [InlineData("acls")]
    [InlineData("reconnect")]
    [InlineData("expiry")]
    [InlineData("election")]
    [InlineData("lock")]
    [InlineData("counter")]
    [InlineData("party")]
    [InlineData("children_watch")]
    public async Task Kazoo_scripts_pass(string script)
    {
        Tools.NeedKazoo();
        await Script.RunToVerdict(Command(Tools.PythonWithKazoo!, "-B", Script.PathOf(script + ".py"), await Endpoint()), Cancel);
    }

    [Fact]
    public async Task The_Java_shell_works()
    {
        Tools.NeedZkCli();
        await ShellConversation.Run("zkcli.conversation", JavaShellCommand(await Endpoint()), Cancel);
    }

    [Theory]
    [InlineData("JavaClient")]
    [InlineData("CuratorRecipes")]
    public async Task Java_client_and_Curator_programs_pass(string program)
    {
        Tools.NeedCurator();
        await Script.RunToVerdict(JavaCommand(Script.PathOf(program + ".java"), await Endpoint()), Cancel);
    }

    [Fact]
    public async Task The_C_shell_works()
    {
        Tools.NeedCliMt();
        using var folder = new TempFolder();
        // The client buffers its output to a pipe. stdbuf switches that off.
        var command = await CCommand(folder, "stdbuf", "-o0", Tools.CliMt!, await Endpoint());
        await ShellConversation.Run("cli_mt.conversation", command, Cancel);
    }

    [Fact]
    public async Task The_C_library_works()
    {
        Tools.NeedCClient();
        using var folder = new TempFolder();
        await Compile("client.c", folder["client"], "-DTHREADED", "-lzookeeper_mt");
        await Script.RunToVerdict(await CCommand(folder, folder["client"], await Endpoint()), Cancel);
    }

    /// <summary>Returns the address of the running server. Skips the test if the server is not installed.</summary>
    private protected abstract Task<string> Endpoint();

    private protected virtual ProcessStartInfo Command(string program, params string[] arguments) => new(program, arguments);

    private protected virtual ProcessStartInfo JavaCommand(params string[] arguments) =>
        Command(Tools.Java!, ["-XX:TieredStopAtLevel=1", "-cp", Tools.CuratorClassPath, .. arguments]);

    private protected virtual ProcessStartInfo JavaShellCommand(string endpoint) => Command(Tools.ZkCli!, "-server", endpoint);

    /// <summary>Returns how to run a program that uses the C client. Files that it needs go into <paramref name="folder"/>.</summary>
    private protected virtual Task<ProcessStartInfo> CCommand(TempFolder folder, string program, params string[] arguments) =>
        Task.FromResult(Command(program, arguments));

    private protected static async Task Compile(string source, string target, params string[] options)
    {
        var (exit, output) = await Script.Run(new(Tools.CCompiler!, ["-o", target, Script.PathOf(source), .. options]), Cancel);
        Assert.True(exit == 0, output);
    }
}

/// <summary>Foreign clients with Quorate.</summary>
[Slow]
public sealed class ForeignClientsOfQuorate(QuorateFixture fixture) : ForeignClients, IClassFixture<QuorateFixture>
{
    private protected override async Task<string> Endpoint() => (await ((IServerFixture)fixture).Server()).Endpoint;
}

/// <summary>Foreign clients with the real ZooKeeper.</summary>
[Slow]
public sealed class ForeignClientsOfZooKeeper(ZooKeeperFixture fixture) : ForeignClients, IClassFixture<ZooKeeperFixture>
{
    private protected override async Task<string> Endpoint() => (await ((IServerFixture)fixture).Server()).Endpoint;
}
