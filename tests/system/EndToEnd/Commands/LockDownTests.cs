using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests the guide "Lock down a cluster" in SECURITY.md by extracting its commands and settings and running them.</summary>
[Slow]
public sealed partial class LockDownTests : IAsyncLifetime
{
    private const string Billing = "billing:PASSWORD", Renewed = "billing:NEWPASSWORD", Intern = "intern:PASSWORD";

    private static readonly MarkdownFile Guide = MarkdownFile.Of("SECURITY.md");

    private readonly QuorateProcess _server = new(ServerSettings.Undisturbed);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static ServiceInstance Instance => new() { Service = "billing", Endpoint = new("http://10.0.0.7:8080") };

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires the socket in the data directory, and quorate lock");
        _server.Configure("quorate.closed", "true");
        ListUsers(Billing, Intern);
        await _server.Start(Cancel);
        await RunCommandsOf("Add an application");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task In_a_locked_down_cluster_every_recipe_works_and_other_users_cannot_modify_its_znodes()
    {
        await using (var setup = As(Billing, "auth::cdrwa"))
            await setup.CreateAsync("/billing/settings", cancellationToken: Cancel);
        var settings = Guide.Blocks("json").Single().Replace("host1:2181,host2:2181", _server.Endpoint, StringComparison.Ordinal);
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(settings)));
        builder.Configuration.AddQuorate("/settings");
        builder.AddQuorateClient("quorate", static options => options.SessionTimeout = TimeSpan.FromMinutes(1));
        var hasRun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        builder.Services.AddSingleton(hasRun).AddScheduledJob<Job>("/jobs/billing", "* * * * * *");
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        await hasRun.Task.WaitAsync(Cancel);

        var billing = host.Services.GetRequiredService<QuorateConnection>();
        await using var election = billing.Election("/elections/a");
        var leadership = await election.AcquireLeadershipAsync(Cancel);
        await leadership.Transaction().Create("/progress").CommitAsync(Cancel);
        await using var exclusive = await billing.Lock("/locks/a").AcquireAsync(cancellationToken: Cancel);
        await using var shared = await billing.ReadWriteLock("/locks/b").AcquireReadLockAsync(cancellationToken: Cancel);
        await using var permit = await billing.Semaphore("/locks/c", permits: 2).AcquireAsync(cancellationToken: Cancel);
        await billing.Counter("/counters/a").AddAsync(1, Cancel);
        await billing.Queue("/queues/a").EnqueueAsync("1"u8.ToArray(), Cancel);
        await billing.Queue("/queues/a").EnqueueAsync("2"u8.ToArray(), Cancel);
        Assert.Equal("1"u8.ToArray(), await billing.Queue("/queues/a").DequeueAsync(Cancel));
        await billing.Barrier("/barriers/a").RaiseAsync(Cancel);
        await billing.DoubleBarrier("/barriers/b", participants: 1).EnterAsync(Cancel);
        await using var group = await billing.JoinGroupAsync("/groups/a", "me", cancellationToken: Cancel);
        await using var registration = await billing.Registry.RegisterAsync(Instance, Cancel);
        await using var view = await billing.Registry.DiscoverAsync("billing", Cancel);
        Assert.Single(view.Instances);
        // The receipt of the dequeue is deleted in the background, which must not happen during the check.
        await using (var items = await billing.OpenTreeCacheAsync("/queues/a/items", cancellationToken: Cancel))
            await items.ReadSnapshotsAsync(Cancel).FirstAsync(static snapshot => snapshot.Count == 2, Cancel);

        await AssertProtected(
            "/billing", "/billing/jobs/billing/record", $"/billing{registration.Path}", $"/billing{exclusive.HolderPath}");
        Assert.True(leadership.MayAct);
        await host.StopAsync(Cancel);
    }

    [Theory]
    [InlineData("lock", "/locks/a")]
    [InlineData("elect", "/elections/a")]
    [InlineData("register", "billing")]
    [InlineData("lock", "/locks/a", "--acl", "auth::cdrwa")]
    public async Task Other_users_cannot_modify_the_znodes_of_a_job_command(string command, string name, params string[] options)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        string[] subject = command == "register" ? [name, $"http://{listener.LocalEndpoint}", "--drain", "0"] : [name];
        using var job = new CommandProcess(
        [
            command, .. subject, "--server", $"{_server.Endpoint}/billing", "--auth", $"digest:{Billing}", "--session-timeout", "60",
            .. options, "--", "sleep", "600",
        ]);
        await using var billing = As(Billing);
        await using var tree = await billing.OpenTreeCacheAsync("/billing", cancellationToken: Cancel);
        // Wait for /billing, two intermediate parents, and the job's own znode. That of a lock has a twin.
        await tree.ReadSnapshotsAsync(Cancel).FirstAsync(snapshot => snapshot.Count == (command == "lock" ? 5 : 4), Cancel);
        await AssertProtected("/billing");
        job.Signal(Signals.Terminate);
        await job.Exit(Cancel);
    }

    [Fact]
    public async Task Other_users_cannot_modify_what_quorate_create_creates_in_the_chroot()
    {
        string[] session = ["--server", $"{_server.Endpoint}/billing", "--auth", $"digest:{Billing}"];
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, ["create", "/a", .. session])).Code);
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, ["create", "/b/c", "--parents", .. session])).Code);
        await AssertProtected("/billing", "/billing/a", "/billing/b/c");
    }

    [Fact]
    public async Task Another_user_can_discover_a_shared_service_but_not_change_it()
    {
        await RunCommandsOf("Share znodes between applications");
        await using var billing = As(Billing, Code("Share znodes between applications", "auth:"));
        await using var registration = await billing.Registry.RegisterAsync(Instance, Cancel);
        await using var intern = As(Intern);
        await using var view = await intern.Registry.DiscoverAsync("billing", Cancel);
        Assert.Equal(Instance.Endpoint, view.Pick()?.Endpoint);
        await AssertProtected("/services", registration.Path);
    }

    [Fact]
    public async Task Users_take_turns_on_a_shared_lock_without_being_in_each_others_default_ACL()
    {
        var defaultAcl = Code("Share znodes between applications", "auth:");
        await using var billing = As(Billing, defaultAcl);
        await using var intern = As(Intern, defaultAcl);
        var users = AclText.Parse([$"digest:billing:{Hash(Billing)}:cdrwa", $"digest:intern:{Hash(Intern)}:cdrwa"]);
        await billing.CreateAsync("/billing/printer", acl: users, cancellationToken: Cancel);
        var first = await billing.Lock("/billing/printer").AcquireAsync(cancellationToken: Cancel);
        var waiting = intern.Lock("/billing/printer").AcquireAsync(cancellationToken: Cancel);
        Assert.Null(await intern.Lock("/billing/printer").TryAcquireAsync(cancellationToken: Cancel));
        await first.DisposeAsync();
        await using var second = await waiting;
        Assert.True(second.FencingToken > first.FencingToken);
    }

    [Fact]
    public async Task The_documented_password_rotation_keeps_znode_access_and_revokes_the_old_password()
    {
        await using (var before = As(Billing, "auth::cdrwa"))
            await before.Counter("/billing/counters/old").AddAsync(1, Cancel);

        await RestartWithUsers(Billing, Renewed);
        var both = Code("Change a password", "digest:");
        await using (var old = As(Billing, both))
        {
            foreach (var path in await Paths(old, "/billing"))
                await Run(Code("Change a password", "quorate acl ").Replace("PATH", path, StringComparison.Ordinal));
            await old.Counter("/billing/counters/new").AddAsync(1, Cancel);
            await using var held = await old.Lock("/billing/lock").AcquireAsync(cancellationToken: Cancel);
            await using var rolledOut = As(Renewed, both);
            Assert.Null(await rolledOut.Lock("/billing/lock").TryAcquireAsync(TimeSpan.Zero, Cancel));
        }

        await RestartWithUsers(Renewed, Intern);
        await using var after = As(Renewed, "auth::cdrwa");
        Assert.Equal(2, await after.Counter("/billing/counters/old").AddAsync(1, Cancel));
        Assert.Equal(2, await after.Counter("/billing/counters/new").AddAsync(1, Cancel));
        await using var stale = As(Billing);
        await Assert.ThrowsAsync<AuthFailedException>(async () => await stale.GetSessionAsync(Cancel));

        var lastStep = CodeOf("Change a password").Last();
        await using var thief = As(Intern);
        var withOldPassword = await thief.GetSessionAsync(Cancel);
        await withOldPassword.AddAuthAsync("digest", Encoding.UTF8.GetBytes(Billing), Cancel);
        foreach (var path in (string[])["/billing", "/billing/counters/old", "/billing/counters/new"])
        {
            await Run(lastStep.Replace("PATH", path, StringComparison.Ordinal));
            await Assert.ThrowsAsync<NoAuthException>(async () => await withOldPassword.GetDataAsync(path, Cancel));
        }
        Assert.Equal(3, await after.Counter("/billing/counters/old").AddAsync(1, Cancel));
    }

    [Fact]
    public async Task Parents_created_by_the_parents_option_get_the_same_ACL()
    {
        await Run($"quorate create /billing/a/b/c --parents --acl auth::cdrwa --auth digest:{Billing} --server {_server.Endpoint}");
        await AssertProtected("/billing", "/billing/a", "/billing/a/b");
    }

    [Fact]
    public void Unreadable_configuration_znodes_fail_startup_unless_they_are_optional()
    {
        Assert.Contains("/billing", Assert.Throws<InvalidOperationException>(() => Load(isOptional: false)).Message);
        Load(isOptional: true);

        void Load(bool isOptional)
        {
            using var configuration = new ConfigurationManager();
            configuration["ConnectionStrings:quorate"] = _server.Endpoint;
            configuration.AddQuorate("/billing", isOptional, static options => options.Credential = Intern);
        }
    }

    /// <summary>
    /// Asserts that the user "intern" can modify no znode in the subtree at <paramref name="root"/>, and that the subtree contains the
    /// <paramref name="expected"/> paths.
    /// </summary>
    private async Task AssertProtected(string root, params string[] expected)
    {
        await using var billing = As(Billing);
        var paths = await Paths(billing, root);
        Assert.Empty(expected.Except(paths));
        await using var connection = As(Intern);
        var intern = await connection.GetSessionAsync(Cancel);
        foreach (var path in paths)
        {
            await Assert.ThrowsAsync<NoAuthException>(async () => await intern.SetDataAsync(path, default, cancellationToken: Cancel));
            await Assert.ThrowsAsync<NoAuthException>(async () => await intern.SetAclAsync(path, AclRule.Open, cancellationToken: Cancel));
            await Assert.ThrowsAsync<NoAuthException>(async () => await intern.CreateAsync($"{path}/mine", cancellationToken: Cancel));
            await Assert.ThrowsAsync<NoAuthException>(async () => await intern.DeleteAsync(path, cancellationToken: Cancel));
        }
    }

    private static async Task<string[]> Paths(QuorateConnection connection, string root)
    {
        await using var tree = await connection.OpenTreeCacheAsync(root, cancellationToken: Cancel);
        return [.. tree.Snapshot.Paths];
    }

    private QuorateConnection As(string credential, string acl = "world:anyone:cdrwa") => new(new QuorateOptions
    {
        ConnectionString = _server.Endpoint,
        Credential = credential,
        DefaultAcl = AclText.Parse([acl]),
        SessionTimeout = TimeSpan.FromMinutes(1),
    });

    private void ListUsers(params string[] credentials)
    {
        var file = Path.Combine(_server.Folder, "users");
        File.WriteAllLines(file, credentials.Select(static credential => $"{credential.Split(':')[0]}:{Hash(credential)}"));
        _server.Configure("quorate.digestFile", file);
    }

    /// <summary>
    /// Rewrites the users file and restarts the server. A running server would reload the file too, but only after several seconds.
    /// </summary>
    private async Task RestartWithUsers(params string[] credentials)
    {
        await _server.Kill();
        ListUsers(credentials);
        await _server.Start(Cancel);
    }

    private async Task RunCommandsOf(string heading)
    {
        foreach (var command in CodeOf(heading).Where(static code => code.StartsWith("quorate create ", StringComparison.Ordinal)))
            await Run(command);
    }

    private async Task Run(string command)
    {
        var arguments = command.Split(' ').Skip(1).Select(word => word == "/var/lib/quorate" ? _server.Data : word);
        var (code, _, errors) = await QuorateProcess.Run(Cancel, [.. arguments]);
        Assert.True(code == 0, $"{command}: {errors}");
    }

    private static string Code(string heading, string start) =>
        CodeOf(heading).First(code => code.StartsWith(start, StringComparison.Ordinal));

    /// <summary>
    /// Returns the inline code spans under the given heading of SECURITY.md, with the HASH and NEWHASH placeholders replaced by real
    /// password hashes.
    /// </summary>
    private static IEnumerable<string> CodeOf(string heading)
    {
        var section = Guide.Text.Split("\n### ").Single(text => text.StartsWith(heading, StringComparison.Ordinal));
        return InlineCode().Matches(section).Select(static code => code.Groups[1].Value
            .Replace(":NEWHASH", $":{Hash(Renewed)}", StringComparison.Ordinal)
            .Replace(":HASH", $":{Hash(Billing)}", StringComparison.Ordinal));
    }

    private static string Hash(string credential) =>
        Convert.ToBase64String(CryptographicOperations.HashData(HashAlgorithmName.SHA1, Encoding.UTF8.GetBytes(credential)));

    [GeneratedRegex("`([^`\n]+)`")]
    private static partial Regex InlineCode();

    private sealed class Job(TaskCompletionSource hasRun) : IScheduledJob
    {
        public ValueTask RunAsync(ScheduledRun run)
        {
            hasRun.TrySetResult();
            return default;
        }
    }
}
