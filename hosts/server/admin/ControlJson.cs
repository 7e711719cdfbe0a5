using System.Text.Json.Serialization;
using Quorate.Kernel.Scans;

namespace Quorate.Hosts.Embedded;

/// <summary>The source-generated JSON serializer for the messages of the control socket.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServerStatus))]
[JsonSerializable(typeof(HostStatus))]
[JsonSerializable(typeof(NewcomerStatus))]
[JsonSerializable(typeof(ProbeFailure))]
[JsonSerializable(typeof(TrafficSample))]
[JsonSerializable(typeof(SessionRanking))]
[JsonSerializable(typeof(SubtreeRanking))]
internal sealed partial class ControlJson : JsonSerializerContext;
