using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests which connections get <c>QuorateClient:Credential</c>.</summary>
public sealed class SharedCredentialTests
{
    private const string Password = "billing:sesame";

    [Theory]
    [InlineData("ConnectionStrings:west=kafka", null), InlineData("ConnectionStrings:west=zk1:2182", null)]
    [InlineData("ConnectionStrings:west=ZK2:2181/other", Password)]
    public void A_keyed_connection_inherits_the_credential_only_for_the_same_cluster(string servers, string? expected)
    {
        var builder = Application("ConnectionStrings:main=zk1,zk2/billing", servers);
        builder.AddKeyedQuorateClient("west");
        builder.AddQuorateClient("main");
        Assert.Equal([expected, Password], Credentials(builder, "west", ""));
    }

    [Fact]
    public void Servers_that_are_set_in_code_decide()
    {
        var builder = Application("QuorateClient:ConnectionString=zk1");
        builder.AddQuorateClient("quorate");
        builder.AddKeyedQuorateClient("west", static options => options.ConnectionString = "kafka");
        Assert.Equal([null], Credentials(builder, "west"));
    }

    [Fact]
    public void The_credential_can_be_shared_or_turned_off_explicitly()
    {
        var builder = Application(
            "QuorateClient:ConnectionString=zk1", "ConnectionStrings:west=west", "ConnectionStrings:east=east",
            $"QuorateClient:west:Credential={Password}", "QuorateClient:guest:Credential=");
        builder.AddQuorateClient("quorate");
        builder.AddKeyedQuorateClient("west");
        builder.AddKeyedQuorateClient("east", options => options.Credential = builder.Configuration["QuorateClient:Credential"]);
        builder.AddKeyedQuorateClient("guest");
        Assert.Equal([Password, Password, null], Credentials(builder, "west", "east", "guest"));
    }

    [Fact]
    public void The_only_connection_gets_the_credential_even_if_it_is_keyed()
    {
        var builder = Application("ConnectionStrings:west=west", "ConnectionStrings:cache=redis:6379");
        builder.AddKeyedQuorateClient("west");
        Assert.Equal([Password], Credentials(builder, "west"));
    }

    [Fact]
    public void A_credential_that_could_belong_to_either_of_two_keyed_connections_is_an_error()
    {
        var builder = Application("ConnectionStrings:west=west", "ConnectionStrings:east=east");
        builder.AddKeyedQuorateClient("west");
        builder.AddKeyedQuorateClient("east");
        var failure = Assert.Throws<InvalidOperationException>(() => Credentials(builder, "west"));
        Assert.Contains("Set QuorateClient:west:Credential", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_configuration_source_on_another_cluster_does_not_get_the_credential()
    {
        var settings = new ConfigurationBuilder().AddCommandLine(
            [$"QuorateClient:Credential={Password}", "ConnectionStrings:quorate=zk1", "ConnectionStrings:west=kafka"]);
        var captured = new List<QuorateOptions>();
        settings.AddQuorate("/config", configure: captured.Add, connectionName: "west");
        Assert.Null(Assert.Single(captured).Credential);
    }

    private static HostApplicationBuilder Application(params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine([$"QuorateClient:Credential={Password}", .. settings]);
        return builder;
    }

    private static List<string?> Credentials(HostApplicationBuilder builder, params string[] keys)
    {
        using var host = builder.Build();
        return [.. keys.Select(key => host.Services.GetRequiredService<IOptionsMonitor<QuorateOptions>>().Get(key).Credential)];
    }
}
