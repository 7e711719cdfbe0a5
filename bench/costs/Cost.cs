using System.Globalization;

namespace Quorate.Simulation.Costs;

/// <summary>The measured work that one request caused on a server, and its budget (kernel/docs/design/limits.md#work).</summary>
/// <param name="Case">The request, and the server state that it ran against.</param>
/// <param name="Work">The bytes that the server touched.</param>
/// <param name="Budget">The bytes that it may touch.</param>
/// <param name="Traffic">The bytes of the request, its reply and its notifications.</param>
internal sealed record Cost(CostCase Case, long Work, long Budget, long Traffic)
{
    public bool IsOverBudget => Work > Budget;

    public double ShareOfBudget => (double)Work / Budget;

    public double WorkPerByte => (double)Work / Traffic;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Case}: touched {Work} bytes for {Traffic} bytes of traffic, with a budget of {Budget}.");
}
