namespace Quorate.Kernel.Admission;

internal sealed partial class AdmissionWindow
{
    public void CheckBaseline() => Invariant.Holds(_unanswered == 0 && HasRoom);
}
