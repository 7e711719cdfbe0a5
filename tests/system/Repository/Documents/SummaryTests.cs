using System.Xml.Linq;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Memory;
using Quorate.Hosts.Tcp;
using Quorate.Simulation;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Checks the XML documentation that IntelliSense and the API reference show.</summary>
public sealed class SummaryTests
{
    [Theory]
    [InlineData(typeof(Zxid)), InlineData(typeof(Kernel.Server)), InlineData(typeof(QuorateSession)), InlineData(typeof(ILeaderService))]
    [InlineData(typeof(MemoryEnsemble)), InlineData(typeof(TlsOptions)), InlineData(typeof(QuorateServer)), InlineData(typeof(ChaosWorld))]
    public void A_public_partial_type_has_a_doc_summary_on_only_one_declaration(Type ofAssembly)
    {
        var types = ofAssembly.Assembly.GetExportedTypes().Select(static type => $"T:{type.FullName}").ToHashSet();
        var twice = XDocument.Load(Path.ChangeExtension(ofAssembly.Assembly.Location, "xml")).Descendants("member")
            .Where(static member => member.Elements("summary").Count() > 1).Select(static member => (string)member.Attribute("name")!);
        Assert.DoesNotContain(twice, types.Contains);
    }
}
