namespace Quorate;

/// <summary>A completion that the client delivers to a caller outside its lock.</summary>
internal interface ICompletion
{
    void Complete();
}

/// <summary>Completes a task with a result.</summary>
internal sealed class TaskResult<T>(TaskCompletionSource<T> source, T value) : ICompletion
{
    public void Complete() => source.TrySetResult(value);
}

/// <summary>Fails a task, or cancels it if there is no reason. The exception counts as observed.</summary>
internal sealed class TaskFailure<T>(TaskCompletionSource<T> source, Exception? reason) : ICompletion
{
    public void Complete()
    {
        if (reason is null)
            source.TrySetCanceled();
        else
            source.FailObserved(reason);
    }
}
