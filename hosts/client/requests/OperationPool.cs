namespace Quorate;

/// <summary>A pool of reusable operations, which avoids an allocation per request.</summary>
internal sealed class OperationPool<T>
{
    private const int IdleMax = 1024;

    private readonly Lock _gate = new();
    private readonly Stack<ClientOperation<T>> _idle = new();

    public ClientOperation<T> Rent(OpCode op, string? path, ReplyReader<T> reader, ErrorCode acceptedError = ErrorCode.Ok)
    {
        ClientOperation<T>? operation;
        lock (_gate)
            _idle.TryPop(out operation);
        operation ??= new(this);
        operation.Begin(op, path, reader, acceptedError);
        return operation;
    }

    public void Return(ClientOperation<T> operation)
    {
        lock (_gate)
            if (_idle.Count < IdleMax)
                _idle.Push(operation);
    }
}
