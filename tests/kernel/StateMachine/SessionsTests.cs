using CsCheck;
using Quorate.Kernel.StateMachine;
using Quorate.Tests.Trees;

namespace Quorate.Tests.StateMachine;

/// <summary>Compares the hashed session table with a sorted dictionary.</summary>
public class SessionsTests
{
    [Fact]
    public void The_session_table_agrees_with_a_dictionary_under_random_operations()
    {
        Gen.Select(Gen.Int[0, 2], Gen.Long[1, 40]).Array[0, 200].Sample(steps =>
        {
            var sessions = new Sessions();
            var model = new SortedDictionary<long, Session>();
            foreach (var (kind, id) in steps)
                Step(sessions, model, kind, id);
            Assert.Equal(model.Count, sessions.Count);
            for (var id = 1L; id <= 40; id++)
            {
                var row = sessions.Find(new(id));
                Assert.Equal(model.ContainsKey(id), row != Sessions.None);
                if (row != Sessions.None)
                    Assert.Equal(model[id].NextSequence, sessions[row].NextSequence);
            }
            var fresh = new Sessions();
            foreach (var session in model.Values)
                fresh.Open(session);
            Assert.Equal(fresh.Digest, sessions.Digest);
        });
    }

    [Fact]
    public void A_snapshot_preserves_how_often_the_expiry_of_a_session_was_postponed()
    {
        var (driver, snapshot, loaded) = (new MachineDriver(), new RecordList(), new Machine(hashKey: 1));
        var session = driver.OpenSession();
        driver.Machine.Sessions.Silence(driver.Machine.Sessions.Find(session), 1000, postponements: 2);
        driver.Machine.BeginSnapshot(snapshot);
        snapshot.Records.ForEach(record => loaded.Load(record));
        Assert.Equal(2, loaded.Sessions[loaded.Sessions.Find(session)].Postponements);
    }

    private static void Step(Sessions sessions, SortedDictionary<long, Session> model, int kind, long id)
    {
        var row = sessions.Find(new(id));
        if (kind == 0 && row == Sessions.None)
        {
            var session = new Session
            {
                Id = new(id),
                TimeoutMilliseconds = 4000,
                OwnerTimeoutMilliseconds = 4000,
                Attachment = 1,
                NextSequence = 1,
                Password = (UInt128)id,
            };
            sessions.Open(session);
            model.Add(id, session);
        }
        else if (kind == 1 && row != Sessions.None)
        {
            sessions.Close(row);
            model.Remove(id);
        }
        else if (kind == 2 && row != Sessions.None)
        {
            sessions.Advance(row);
            var session = model[id];
            session.NextSequence++;
            model[id] = session;
        }
    }
}
