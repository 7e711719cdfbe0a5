using CsCheck;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Recipes;

namespace Quorate.Tests.Recipes;

/// <summary>Tests the registration recipe, which keeps an ephemeral znode in place, against a model of that single znode.</summary>
public class RegistrationTests
{
    private static readonly SessionId Ours = new(7), Former = new(5);
    private static readonly byte[] Words = [1, 2], Others = [3];

    /// <summary>A model of one znode on a server. It executes the registration's requests, and fires its watch on each change.</summary>
    private sealed class OneZnode
    {
        public SessionId? Owner { get; private set; }

        public byte[] Data { get; private set; } = [];

        public bool HasParent { get; set; } = true;

        public int Version { get; private set; }

        public Action? Watch { get; set; }

        public void Put(SessionId owner, byte[] data, int version = 0)
        {
            (Owner, Data, Version) = (owner, data, version);
            Tell();
        }

        public void Remove()
        {
            Owner = null;
            Tell();
        }

        /// <summary>Executes the given registration's pending request, and returns the reply for the test to deliver or drop.</summary>
        public (ErrorCode Error, Stat Stat, byte[] Data) Do(Registration registration, SessionId session)
        {
            switch (registration.Request)
            {
                case RegistrationRequest.Exists:
                    Watch = registration.Changed;
                    return Owner is { } seen ? (ErrorCode.Ok, Stat(seen), []) : (ErrorCode.NoNode, default, []);
                case RegistrationRequest.GetData:
                    return Owner is { } read ? (ErrorCode.Ok, Stat(read), Data) : (ErrorCode.NoNode, default, []);
                case RegistrationRequest.Create when !HasParent:
                    return (ErrorCode.NoNode, default, []);
                case RegistrationRequest.Create when Owner is not null:
                    return (ErrorCode.NodeExists, default, []);
                case RegistrationRequest.CreateParents:
                    HasParent = true;
                    return (ErrorCode.Ok, default, []);
                case RegistrationRequest.Replace or RegistrationRequest.Delete or RegistrationRequest.SetData when Owner is null:
                    return (ErrorCode.NoNode, default, []);
                case RegistrationRequest.Replace or RegistrationRequest.Delete when Version != registration.Version:
                    return (ErrorCode.BadVersion, default, []);
                case RegistrationRequest.SetData when Version != registration.Version:
                    return (ErrorCode.BadVersion, default, []);
                case RegistrationRequest.SetData:
                    Put(Owner!.Value, registration.Data, Version + 1);
                    return (ErrorCode.Ok, Stat(session), []);
                case RegistrationRequest.Delete:
                    Remove();
                    return (ErrorCode.Ok, default, []);
                default:
                    Put(session, registration.Data);
                    return (ErrorCode.Ok, Stat(session), []);
            }
        }

        private void Tell()
        {
            var watch = Watch;
            Watch = null;
            watch?.Invoke();
        }

        private Stat Stat(SessionId owner) => new()
        {
            Czxid = default,
            Mzxid = default,
            Ctime = 0,
            Mtime = 0,
            Version = Version,
            Cversion = 0,
            Aversion = 0,
            EphemeralOwner = owner,
            DataLength = Data.Length,
            NumChildren = 0,
            Pzxid = default,
        };
    }

    private static void Run(Registration registration, OneZnode node, int steps = 20)
    {
        for (; registration.Request != RegistrationRequest.None; steps--)
        {
            Assert.True(steps > 0, "it never comes to rest");
            var (error, stat, data) = node.Do(registration, Ours);
            registration.Answered(RequestOutcome.Answered, error, stat, data);
        }
    }

    [Fact]
    public void A_registration_creates_the_znode_and_its_parents()
    {
        var (node, registration) = (new OneZnode { HasParent = false }, new Registration(Ours, Words));
        Run(registration, node);
        Assert.Equal((RegistrationState.Registered, Ours), (registration.State, node.Owner!.Value));
    }

    [Fact]
    public void A_registration_replaces_a_znode_with_the_same_data_left_by_an_earlier_session()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        node.Put(Former, Words, version: 3);
        Run(registration, node);
        Assert.Equal((RegistrationState.Registered, Ours), (registration.State, node.Owner!.Value));
    }

    [Fact]
    public void A_registration_waits_until_another_sessions_znode_with_different_data_is_deleted()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        node.Put(Former, Others);
        Run(registration, node);
        Assert.Equal((RegistrationState.Blocked, Former), (registration.State, node.Owner!.Value));
        node.Remove();
        Run(registration, node);
        Assert.Equal((RegistrationState.Registered, Ours), (registration.State, node.Owner!.Value));
    }

    [Fact]
    public void A_registration_recreates_its_deleted_znode_but_does_not_take_it_back_from_another_session()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        Run(registration, node);
        node.Remove();
        Run(registration, node);
        Assert.Equal(Ours, node.Owner);
        node.Put(Former, Words);
        Run(registration, node);
        Assert.Equal((RegistrationState.Blocked, Former), (registration.State, node.Owner!.Value));
    }

    [Fact]
    public void Releasing_deletes_only_the_registrations_own_znode()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        registration.Release();
        Run(registration, node);
        Assert.Equal((RegistrationState.Released, null), (registration.State, node.Owner));
        (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        node.Put(Former, Others);
        Run(registration, node);
        registration.Release();
        Run(registration, node);
        Assert.Equal((RegistrationState.Released, Former), (registration.State, node.Owner!.Value));
    }

    [Fact]
    public void A_registration_writes_its_latest_data_despite_random_faults_and_before_it_is_released() =>
        Gen.Int[-2, 9].Where(static what => what is not (1 or 2)).Array[0, 40].Sample(events =>
        {
            var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
            foreach (var (index, what) in events.Index())
                if (what < 0)
                    registration.Update([(byte)index]);
                else
                    Happen(what, node, registration);
            Run(registration, node);
            Assert.True(registration.IsSettled);
            Assert.Equal(registration.Data, node.Data);
            registration.Update(Others);
            registration.Release();
            Run(registration, node);
            Assert.Equal((null, Others), (node.Owner, node.Data));
        });

    [Fact]
    public void A_rejected_data_update_does_not_end_the_registration()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        Run(registration, node);
        registration.Update(Others);
        Happen(9, node, registration);
        registration.Answered(RequestOutcome.Answered, ErrorCode.NoAuth, default, []);
        Run(registration, node);
        Assert.Equal((true, ErrorCode.NoAuth), (registration.IsSettled, registration.Refusal));
    }

    [Fact]
    public void A_registration_whose_create_is_denied_reports_the_error_and_waits_for_Retry()
    {
        var registration = new Registration(Ours, Words);
        registration.Answered(RequestOutcome.Answered, ErrorCode.NoNode, default, []);
        registration.Answered(RequestOutcome.Answered, ErrorCode.NoAuth, default, []);
        Assert.Equal((RegistrationState.Rejected, ErrorCode.NoAuth), (registration.State, registration.Refusal));
        registration.Changed();
        Assert.Equal(RegistrationRequest.None, registration.Request);
        registration.Retry();
        Run(registration, new OneZnode());
        Assert.Equal((true, ErrorCode.Ok, 0), (registration.IsSettled, registration.Refusal, registration.Version));
    }

    [Fact]
    public void A_retried_registration_does_not_replace_the_znode_of_a_running_client_with_equal_data()
    {
        var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
        Run(registration, node);
        node.Remove();
        registration.Changed();
        registration.Answered(RequestOutcome.Answered, ErrorCode.NoNode, default, []);
        registration.Answered(RequestOutcome.Answered, ErrorCode.NoAuth, default, []);
        node.Put(Former, Words);
        registration.Retry();
        Run(registration, node);
        Assert.Equal((RegistrationState.Blocked, Former), (registration.State, node.Owner!.Value));
    }

    /// <summary>
    /// Randomly loses replies, and lets other clients delete or replace the znode. Afterwards the registration must report correctly
    /// whether it owns the znode, and releasing it must delete the znode.
    /// </summary>
    [Fact]
    public void A_registration_reports_correctly_whether_it_owns_its_znode_after_random_faults() =>
        Gen.Int[0, 9].Array[0, 40].Sample(events =>
        {
            var (node, registration) = (new OneZnode(), new Registration(Ours, Words));
            foreach (var what in events)
                Happen(what, node, registration);
            Run(registration, node);
            Assert.Equal(node.Owner == Ours, registration.State == RegistrationState.Registered);
            Assert.Equal(node.Owner != Ours, registration.State is RegistrationState.Blocked);
            if (node.Owner != Ours)
                node.Remove();
            Run(registration, node);
            Assert.Equal((RegistrationState.Registered, Ours), (registration.State, node.Owner!.Value));
            registration.Release();
            Run(registration, node);
            Assert.Equal((RegistrationState.Released, null), (registration.State, node.Owner));
        });

    private static void Happen(int what, OneZnode node, Registration registration)
    {
        switch (what)
        {
            case 0:
                node.Remove();
                break;
            case 1 when node.Owner is null:
                node.Put(Former, Others);
                break;
            case 2 when node.Owner is null:
                node.Put(Former, Words);
                break;
            case 3:
                node.HasParent = node.Owner is not null;
                break;
            case 4 when registration.Request != RegistrationRequest.None:
                node.Do(registration, Ours);
                registration.Answered(RequestOutcome.Unknown, ErrorCode.ConnectionLoss, default, []);
                break;
            case 5 when registration.Request != RegistrationRequest.None:
                registration.Answered(RequestOutcome.NotExecuted, ErrorCode.ConnectionLoss, default, []);
                break;
            case > 5 when registration.Request != RegistrationRequest.None:
                var (error, stat, data) = node.Do(registration, Ours);
                registration.Answered(RequestOutcome.Answered, error, stat, data);
                break;
        }
    }
}
