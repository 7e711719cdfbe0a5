using Microsoft.Coyote.Specifications;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests that the client's completion pump completes every request in all explored thread interleavings, even if one continuation blocks.
/// </summary>
[Collection("coyote")]
public class CompletionPumpScenarios
{
    [Fact]
    public void The_completion_pump_completes_all_concurrent_requests() => Exploration.Holds(SubmitAndComplete);

    [Fact]
    public void Coyote_detects_a_completion_pump_that_misses_a_request_while_going_idle() =>
        Exploration.Finds(Quorate.Hosts.Tcp.Race.PumpEndsAfterLooking, SubmitAndComplete, "Deadlock");

    [Fact]
    public void A_blocking_completion_callback_does_not_stall_other_completions() => Exploration.Holds(BlockInCompletion);

    [Fact]
    public void Coyote_detects_a_completion_pump_that_lets_one_blocking_callback_stall_the_others() =>
        Exploration.Finds(Quorate.Hosts.Tcp.Race.CompleteWithoutNextRun, BlockInCompletion, "Deadlock");

    private static async Task SubmitAndComplete()
    {
        var server = new RequestServer();
        var asking = Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            await server.SubmitAndWait();
            await server.SubmitAndWait();
        })).ToArray();
        await Task.WhenAll(asking);
        Specification.Assert(server.CompletedCount == 6, "told {0} times", server.CompletedCount);
    }

    private static async Task BlockInCompletion()
    {
        var server = new RequestServer();
        var (first, second) = (server.Submit(), server.Submit());
        first.Complete = () => second.Completion.Task.Wait();
        server.Call();
        await first.Completion.Task;
        await second.Completion.Task;
    }

    /// <summary>A fake request, with a callback that runs just before its task is completed.</summary>
    private sealed class PendingRequest
    {
        public TaskCompletionSource Completion { get; } = new();

        public Action Complete { get; set; } = static () => { };
    }

    /// <summary>
    /// A stand-in for the client that owns the pump. Like the real client, it produces results under a lock and completes the callers'
    /// tasks outside the lock.
    /// </summary>
    private sealed class RequestServer : ICompletionOwner
    {
        private readonly object _gate = new();
        private readonly Queue<PendingRequest> _submitted = new();
        private readonly Queue<PendingRequest> _completed = new();
        private readonly CompletionPump _pump;
        private int _completedCount;

        public RequestServer() => _pump = new(this);

        public int CompletedCount => _completedCount;

        public void Call() => _pump.Schedule();

        public PendingRequest Submit()
        {
            var question = new PendingRequest();
            lock (_gate)
                _submitted.Enqueue(question);
            return question;
        }

        public Task SubmitAndWait()
        {
            var question = Submit();
            _pump.Schedule();
            return question.Completion.Task;
        }

        bool ICompletionOwner.HasCompletions
        {
            get
            {
                lock (_gate)
                    return _completed.Count > 0;
            }
        }

        void ICompletionOwner.Run(IThreadPoolWorkItem work) => _ = Task.Run(work.Execute);

        void ICompletionOwner.ProcessSubmitted()
        {
            lock (_gate)
                while (_submitted.TryDequeue(out var question))
                    _completed.Enqueue(question);
        }

        void ICompletionOwner.RunCompletions()
        {
            while (true)
            {
                PendingRequest? next;
                lock (_gate)
                    if (!_completed.TryDequeue(out next))
                        return;
                Interlocked.Increment(ref _completedCount);
                next.Complete();
                next.Completion.SetResult();
            }
        }
    }
}
