using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests third-party ZooKeeper clients (kazoo, Java, Curator and C) by running scripts in their own languages against a server process. The
/// same scripts also run against the real ZooKeeper, to verify that their expectations are correct.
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
        // The C shell buffers its output when it writes to a pipe. Disable that with stdbuf, so that the test sees each response
        // immediately.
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

    /// <summary>
    /// Builds the command that runs the given program, which uses ZooKeeper's C client. An override may create helper files in
    /// <paramref name="folder"/>.
    /// </summary>
    private protected virtual Task<ProcessStartInfo> CCommand(TempFolder folder, string program, params string[] arguments) =>
        Task.FromResult(Command(program, arguments));

    private protected static async Task Compile(string source, string target, params string[] options)
    {
        var (exit, output) = await Script.Run(new(Tools.CCompiler!, ["-o", target, Script.PathOf(source), .. options]), Cancel);
        Assert.True(exit == 0, output);
    }
}

/// <summary>Runs the third-party client tests against Quorate.</summary>
[Slow]
public sealed class ForeignClientsOfQuorate(QuorateFixture fixture) : ForeignClients, IClassFixture<QuorateFixture>
{
    private protected override async Task<string> Endpoint() => (await ((IServerFixture)fixture).Server()).Endpoint;
}

/// <summary>Runs the third-party client tests against the real ZooKeeper.</summary>
[Slow]
public sealed class ForeignClientsOfZooKeeper(ZooKeeperFixture fixture) : ForeignClients, IClassFixture<ZooKeeperFixture>
{
    private protected override async Task<string> Endpoint() => (await ((IServerFixture)fixture).Server()).Endpoint;
}
