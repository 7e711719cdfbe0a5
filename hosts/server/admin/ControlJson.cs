using System.Text.Json.Serialization;

namespace Quorate.Hosts.Tcp;

/// <summary>The JSON of the control socket.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServerStatus))]
[JsonSerializable(typeof(HostStatus))]
[JsonSerializable(typeof(CandidateStatus))]
[JsonSerializable(typeof(ProbeFailure))]
[JsonSerializable(typeof(TrafficSample))]
internal sealed partial class ControlJson : JsonSerializerContext;
