namespace Quorate.PlantedBugs;

/// <summary>
/// Bugs that are deliberately injected to test the simulator, which must detect every one. Each reproduces a known incident or violates a
/// design rule in a line or two of code. The diffs in patches/ add them to copies of the sources.
/// </summary>
internal enum Bug
{
    /// <summary>No planted bug.</summary>
    None,

    [Planted("S-33", 1, "A write is acknowledged before it is flushed.")]
    RepliesBeforeFlush,

    [Planted("S-38", 1, "A batch of the journal counts as durable once it is written, without a flush.")]
    JournalNotFlushed,

    [Planted("S-72", 1, "Requests do not keep a session alive.")]
    TouchForgotten,

    [Planted("S-04, Durable before it counts", 3, "Term and vote are kept only in memory.")]
    VoteNotWritten,

    [Planted("Both superblock slots", 3, "A superblock generation counts as durable when only one slot holds it.")]
    OneSlotSuffices,

    [Planted("S-03", 3, "A follower acknowledges entries before they are flushed.")]
    AcksBeforeFlush,

    [Planted("S-02, Durable before it counts", 3, "A leader counts its own log before it is flushed.")]
    LeaderCountsUnflushed,

    [Planted("S-70", 3, "After a truncation, new entries count as flushed up to the old end of the log.")]
    TruncatedCountsAsFlushed,

    [Planted("Truncation", 3, "After a truncation, new entries follow the truncated ones in the same segment.")]
    TruncationKeepsSegment,
    [Planted("Segments", 1, "The header of a segment is written before the earlier entries are flushed.")]
    HeaderBeforeEarlierFlush,
    [Planted("Segments", 1, "The tail mark names a segment before its header is flushed.")]
    SegmentNamedBeforeHeader,
    [Planted("Segments", 1, "A segment gets records before the tail mark that names it is flushed.")]
    RecordsBeforeSegmentNamed,

    [Planted("S-09, S-16, Failed disk requests", 1, "A failed write or flush counts as successful.")]
    FailuresIgnored,

    [Planted("S-09, Failed disk requests", 1, "A failed flush of the journal is ignored if the next one succeeds.")]
    LaterFlushCounts,

    [Planted("S-17, S-01", 3, "A member that starts treats its whole journal as committed.")]
    TailIsCommitted,

    [Planted("S-13", 3, "A snapshot contains changes that were made while it was taken.")]
    FuzzySnapshot,

    [Planted("S-42", 3, "Old snapshots and segments are deleted before the superblock durably names their replacement.")]
    DropsBeforePointer,
    [Planted("S-42", 3, "Old snapshots and segments are deleted while the new superblock is written but not yet flushed.")]
    DropsBeforePointerFlush,

    [Planted("S-23", 3, "A follower that lacks entries deleted from the leader's journal gets entries instead of a snapshot.")]
    NoSnapshotSent,
    [Planted("Catching up", 3, "A leader trims the entries that follow a snapshot which it is still sending.")]
    JournalNotPinned,
    [Planted("Catching up", 3, "A leader sends the next window of a snapshot only after an election timeout.",
        Scenario = "a-large-snapshot-through-a-small-window")]
    SnapshotAckIgnored,
    [Planted("Catching up", 3, "A frame from the journal has one entry, so a member gains on the leader only when the clients rest.",
        Scenario = "catching-up-under-load")]
    OneEntryPerCatchUpFrame,

    [Planted("Catching up", 3, "A follower gets a snapshot instead of entries that only the leader's journal still has.")]
    JournalNotRead,

    [Planted("S-11", 3, "A received snapshot is installed before the superblock names it.")]
    SnapshotInMemoryOnly,

    [Planted("One state at a time", 3, "A member that has released its state does not read the end of the received snapshot.")]
    SnapshotLoadedInPart,

    [Planted("The reserve", 1, "Persistent znodes may use the reserve.")]
    ReserveOpenToAll,

    [Planted("S-30, Corrupt members", 3, "A member with a corrupt journal votes and acknowledges as if it were intact.")]
    CorruptionForgotten,

    [Planted("S-29, S-68, Disk ids", 3, "A member whose disk was emptied votes and counts under its old identity.")]
    EmptyDiskVotes,

    [Planted("S-06", 3, "A heartbeat commits entries that the follower may not have.")]
    CommitsBeyondMatch,

    [Planted("S-75", 3, "A leader commits entries of older terms by counting replicas.")]
    CommitsOlderTerms,

    [Planted("S-08", 3, "A member votes for candidates whose log is behind.")]
    AnyLogMayLead,

    [Planted("S-19", 3, "Acknowledgements of observers count for the majority.")]
    ObserversCount,

    [Planted("S-36", 3, "A leader confirms reads and sessions before the first entry of its term is committed.")]
    ConfirmsBeforeNoOp,

    [Planted("S-74", 3, "A leader without a majority does not step down.")]
    NeverStepsDown,
    [Planted("Elections", 3, "A follower waits ten times too long before it gives up a silent leader.")]
    FailoverTenTimesSlower,

    [Planted("S-25, Leaders without progress", 3, "A leader that commits nothing does not step down as long as followers respond.")]
    StallTolerated,

    [Planted("S-43", 3, "A member that has lost the leader starts a new term at once, without a pre-vote, and the others accept it.")]
    AnyMemberDisrupts,

    [Planted("S-26, Counter rollover", 3, "When a term runs out of zxids, committed entries that are not applied yet are not counted.")]
    UnappliedNotCounted,

    [Planted("S-61", 3, "The leader's time follows its wall clock backwards.")]
    TimeRunsBack,

    [Planted("S-39", 3, "A follower answers a sync before it has applied all committed entries.")]
    SyncsBeforeApplied,

    [Planted("S-35, Numbered touch reports", 3, "The number of an abandoned request for confirmation is used again for the next.")]
    RoundNumbersReused,

    [Planted("S-36", 3, "The setting for linearizable reads is ignored.")]
    SettingIgnored,

    [Planted("S-34", 3, "A member answers pings without a confirmation from the leader.")]
    PongsUnconfirmed,

    [Planted("S-67", 3, "Followers do not report active sessions to the leader.")]
    TouchesNotForwarded,

    [Planted("S-67", 3, "A read at a follower does not renew its session. Pings and writes still do.")]
    FollowerReadsDoNotRenew,

    [Planted(
        "Touches at append", 1, "The leader's own entries, such as the end of a session, wait for room in the log like client writes.")]
    HousekeepingWaitsForRoom,

    [Planted("Shorter timeouts", 3, "A shorter session timeout applies before the client knows it.")]
    ShorterTimeoutAtOnce,

    [Planted("Throttled connections", 3, "Sessions expire while the server does not read from their connections.")]
    ThrottledUntouched,

    [Planted("Slow readers", 3, "A client with unread replies gets no turn, so the server does not hear its pings.")]
    SlowReaderUnheard,

    [Planted("S-72, Late hosts", 3, "A leader that is elected again continues with the session timers of its previous term.")]
    OldTimersKept,

    [Planted("S-58, Silence in the log", 3, "A session whose silence is recorded in the log is never closed.")]
    NeverExpires,

    [Planted("S-73, Silence in the log", 3, "A new leader grants each session a full timeout and ignores the silence recorded in the log.")]
    SilenceForgotten,

    [Planted("S-57, S-59", 3, "Writes from a former connection are applied after the session has moved to another connection.")]
    MovedWritesApply,

    [Planted("Member proposals", 3, "A write that is in the log twice is applied twice.")]
    DuplicatesApply,

    [Planted("S-71, Member proposals", 3, "A duplicate request to open or move a session is applied twice.")]
    AttachesTwice,

    [Planted("Forwarded proposals", 3, "Requests that were forwarded to a former leader are not forwarded again.")]
    ForwardedOnce,

    [Planted("Numbered touch reports, Member proposals", 1, "After a restart, a member reuses the numbers of its earlier proposals.")]
    StartsNotCounted,

    [Planted("S-10, S-22", 3, "Ephemeral znodes are not deleted with their session.")]
    EphemeralsOutlive,

    [Planted("S-69", 3, "A failed multi does not restore the pzxid of the parents.")]
    UndoForgetsPzxid,

    [Planted("S-24", 3, "An undone delete does not keep the reference to the znode's ACL.")]
    UndoLosesAcl,

    [Planted("S-48", 3, "Sequence numbers are reused after siblings are deleted.")]
    SequenceNumbersReused,

    [Planted("S-62", 3, "A watch event arrives after a reply that already shows the change.")]
    EventsAfterReply,

    [Planted("S-14, S-63", 3, "A client that reconnects misses changes of children unless the parent's data changed, too.")]
    MissedChildEventsLost,

    [Planted("ZK-2590", 3, "exists returns the Stat of a znode and sets a watch for a client without READ permission.")]
    ExistsUnguarded,

    [Planted("S-71", 3, "The watches of a connection remain after it is closed.")]
    WatchesOutliveConnection,

    [Planted("S-61", 3, "The client's lease starts when a reply is received instead of when its request was sent.")]
    FenceFromReceipt,

    [Planted("S-51", 3, "The client's lease does not allow for clock drift.")]
    DriftIgnored,

    [Planted("S-51", 3, "After a lost connection, the client assumes a full session timeout from the loss.")]
    SuspensionTolerated,

    [Planted("S-60, S-51", 3, "A lease ends only through an event, not by the client's own clock.")]
    DeposedByEventOnly,

    [Planted("S-44", 1, "A client acquires a lock without checking whether its own session may have expired.")]
    AcquiredAfterExpiry,

    [Planted("S-45", 3, "A client that does not know whether its create succeeded creates a second znode.")]
    CreatedTwice,

    [Planted("S-50", 3, "After a reconnect, a client creates a second znode in the queue.")]
    CreatedAgainAfterReconnect,

    [Planted("S-46, S-47", 3, "A client treats the queue znode of its former session as its own.")]
    OldZnodeAdopted,

    [Planted("S-48", 3, "At the end of the counter, a contender does not wait for znodes with its own number.")]
    EqualNumbersPass,

    [Planted("S-48", 3, "At the end of the counter, a contender also waits for later znodes with its own number.")]
    EqualNumbersWait,

    [Planted("Recipes", 3, "A contender waits only for znodes of its own kind of lock.")]
    OtherKindsIgnored,

    [Planted("Recipes", 3, "Semaphores with different numbers of permits share a path.")]
    PermitCountsMixed,

    [Planted("S-49, S-53", 3, "When its predecessor disappears, a client acquires the lock without checking for others ahead.")]
    PredecessorsNotChecked,

    [Planted("S-52", 3, "A release without a reply counts as done.")]
    ReleaseForgotten,

    [Planted("S-45, S-52", 3, "A client whose wait times out leaves its znode in the queue.")]
    TimeoutLeavesZnode,

    [Planted("S-53", 3, "Readers ignore writers ahead of them.")]
    ReadersPassWriters,

    [Planted("S-53", 3, "A semaphore admits one client too many.")]
    OnePermitTooMany,

    [Planted("S-59", 3, "The fencing token is the zxid of the last write to the znode instead of its creation.")]
    TokenOfLastWrite,

    [Planted("S-59, S-61", 3, "The resource ignores fencing tokens.")]
    TokensIgnored,

    [Planted("S-59", 3, "Writes of a lock holder do not check that the znode of the lock still exists.")]
    GuardForgotten,

    [Planted("Recipes", 3, "A lock holder does not watch its own znode.")]
    OwnZnodeUnwatched,

    [Planted("Recipes", 3, "A lock holder ignores the deletion of its znode.")]
    DeletionIgnored,

    [Planted("Recipes", 3, "A lock ends when its release is answered instead of before the release is sent.")]
    EndsAfterRelease,

    [Planted("S-56", 3, "A client treats an existing znode at its path as its own registration.")]
    OldRegistrationAdopted,

    [Planted("S-58", 3, "A client does not register again after a new session.")]
    NeverRegisteredAgain,
    [Planted("Discovery", 3, "A caller believes a registry that has lost all instances.")]
    NoSuspects,
    [Planted("Discovery", 3, "A caller keeps a suspect for ever.")]
    SuspectsStay,
    [Planted("Discovery", 3, "An instance that has drained becomes a suspect.")]
    DrainedKept,
    [Planted("Discovery", 3, "A caller goes on calling an instance that is dead and still listed.")]
    NeverEjected,
    [Planted("Discovery", 3, "A caller makes no call while all instances are ejected.")]
    AllEjected,
    [Planted("Discovery", 3, "An ejected instance is not tried again.")]
    NoTrial,
    [Planted("Discovery", 3, "An instance that is not ready gets calls like the others.")]
    StatusIgnored,

    [Planted("S-57", 3, "A request that was prepared in one session is sent in the next.")]
    SentInNextSession,

    [Planted("S-64", 3, "A waiting client watches all znodes ahead of it.")]
    AllPredecessorsWatched,

    [Planted("go-zookeeper", 3, "A member that stays without a leader keeps its client connections.")]
    LeaderlessKeepsClients,

    [Planted("Reconfigurations", 3, "In a joint membership, a majority of the new voters alone elects a leader.")]
    NewMajorityElects,

    [Planted("Reconfigurations", 3, "In a joint membership, a majority of the new voters alone commits entries.")]
    NewMajorityCommits,

    [Planted("Reconfigurations", 3, "A membership stays in force after its entry is truncated from the log.")]
    TruncatedMembershipStays,

    [Planted("The fence", 3, "Replies to reads move the client's fence, although any server answers them.")]
    ReadsMoveFence,

    [Planted("Touches at append", 3, "A session whose close is in the log is still touched, and gets pongs.")]
    ClosingSessionTouched,

    [Planted("Silence in the log", 3, "A pong does not wait for the entry that ends the silence of its session.")]
    PongBeforeSilenceEnds,

    [Planted("Slow disks", 3, "The leader steps down although every other leader would wait for the same disks.")]
    StalledDisksCostLeader,

    [Planted("Slow disks", 3, "The leader answers no touch report while a session in it waits for the end of its silence.")]
    OneSilenceHoldsAllPongs,

    [Planted("Slow disks", 3, "A pong waits until its member has applied all committed entries.")]
    PongsWaitForEntries,

    [Planted("The write window", 3, "Only the limits in bytes hold bulk writers back.")]
    NoWriteWindow,

    [Planted("Elections", 3, "A candidate counts the pre-votes that it has received as votes.")]
    PreVotesCountAsVotes,

    [Planted("Consensus", 3, "A member votes for a candidate with a longer log, even if that log ends in an older term.")]
    LongerLogWins,

    [Planted("Consensus", 5, "A leader that is elected again counts what followers acknowledged in its previous term.")]
    OldMatchKept,

    [Planted("Confirmation rounds", 3, "A request is confirmed by the round that was already under way when it arrived.")]
    EarlierRoundConfirms,

    [Planted("Reconfigurations", 3, "The leader appends the final membership before the joint one is committed.")]
    JointLeftEarly,

    [Planted("Reconfigurations", 3, "A member starts no election once its removal is in its log, committed or not.")]
    RemovedNeverCampaigns,

    [Planted("Corrupt members", 3, "A corrupt member starts an election before its log has reached the repair target.")]
    CorruptCampaigns,

    [Planted("Outdated disks", 3, "Only a leader checks whether the disk of another member is an older copy.")]
    FollowersAcceptOutdated,

    [Planted("Starts that a disk has forgotten", 3, "A member with an older copy of its disk keeps an incarnation that the log knows.")]
    ForgottenStartsIgnored,

    [Planted("Installed snapshots", 3, "A member goes on with its own snapshot when it installs a newer one from the leader.")]
    OwnSnapshotContinues,

    [Planted("Starting an ensemble", 3, "Members with empty disks start an ensemble although a configured member is silent.")]
    MajorityBootstraps,

    [Planted("Members without a leader", 3, "A member that is asked to stop waits until its uncommitted entries are applied.")]
    StopWaitsForUncommitted,

    [Planted("Reconfigurations", 1, "Recovery treats the whole journal as committed after voters have joined a single member.")]
    RecoversAsIfAlone,

    [Planted("Fault model", 1, "The journal is deleted up to the newest snapshot instead of the oldest that is kept.")]
    OlderSnapshotsLoseJournal,

    [Planted("Snapshots", 1, "The superblock names a snapshot that is written and not flushed.")]
    SnapshotNotFlushed,

    [Planted("Failed disk requests", 3, "A failed flush of a snapshot counts as successful, and the journal is trimmed behind it.")]
    SnapshotFlushErrorIgnored,

    [Planted("Memory", 3, "A chunk of a large size class gets one block more than a place can address, so values overlap.")]
    LargeBlockOverflows,

    [Planted("Corrupt members", 3, "Further corruption during a repair replaces the repair target with an earlier one.")]
    RepairTargetLowered,

    [Planted("Late hosts", 1, "After a pause, the leader closes sessions before it has read the touches that have arrived.")]
    ExpiresBeforeReading,

    [Planted("Late hosts", 3, "A busy leader closes sessions whose touches wait in its queue.")]
    QueuedInputsIgnored,

    [Planted("Late hosts", 3, "The time that a batch takes counts as a pause, so a busy leader closes no session.")]
    WorkIsPause,

    [Planted("Reconfigurations", 3, "A reconfig is answered when the joint membership is applied, before the final one.")]
    ReconfigRepliesEarly,

    [Planted("Flow control for reads", 3, "Reads that waited for a slow client are not continued when it reads again.")]
    DrainedNotResumed,

    [Planted("Watch events", 3, "A client that reconnects gets no event for a watched znode that was created in between.")]
    MissedCreationLost,

    [Planted("Watch events", 3, "A client that reconnects gets missed events of znodes that it may not read.")]
    MissedEventsIgnoreAcl,

    [Planted("The tree", 3, "A failed multi triggers watches for the operations that were undone.")]
    FailedMultiTriggers,

    [Planted("The apply rule", 3, "A write is applied although an earlier write of its session is missing.")]
    GapsApply,

    [Planted("Settings in the log", 3, "The proposed deletion of a container or TTL znode checks only that it has no children.")]
    DeletionNotRechecked,

    [Planted("Watch events", 3, "A client sets its watches again from the zxid of its last event instead of its last reply.")]
    WatchesResumeAfterEvent,

    [Planted("Shorter timeouts", 3, "A client keeps its later fence when a server grants it a shorter timeout.")]
    LongerFenceKept,

    [Planted("Recipes", 3, "A client that releases its registration deletes the znode even if another session owns it.")]
    ForeignRegistrationDeleted,

    [Planted("The fence", 3, "A reply to an earlier request brings the fence back after a close was sent.")]
    FenceReturnsAfterClose,

    [Planted("Confirmed pongs", 3, "The leader confirms a touch report although it had to postpone a touch in it.")]
    IncompleteReportConfirmed,

    [Planted("Installed snapshots", 3, "A member deletes its snapshots while the superblock for a received one is written.")]
    TrimsDuringInstall,

    [Planted("Shorter timeouts", 3, "A longer session timeout applies only from the first request after the attach.")]
    LongerTimeoutDeferred,

    [Planted("Watch events", 1, "A client takes a reply as proof of no missed events while it still sets its watches.")]
    ResumePointMovesEarly,

    [Planted("Work", 0, "Each write below a quota parses its text again.")]
    QuotaTextParsedAgain,

    [Planted("Work", 0, "A change hashes the old data of a znode, also in a multi that fails.")]
    OldDataHashedAgain,

    [Planted("Work", 0, "Each operation of a request compares all identities of its client.")]
    IdentitiesComparedAgain,

    [Planted("Reconfigurations", 3, "A reconfig counts each voter whose link is up, and waits for no answer.")]
    ReconfigWithoutRound,

    [Planted("Corrupt members", 3, "A member whose journal no longer has the lost entries of another sends nothing.")]
    RepairWithoutSnapshot,

    [Planted("Lost targets", 3, "A restart before the first write of a repair makes the repair target unknown.")]
    InterruptedRepairLosesTarget,
    [Planted("Failed reads", 3, "A snapshot that cannot be read counts as corrupt.")]
    FailedReadIsCorruption,
    [Planted("Failed reads", 3, "A start continues without an unreadable segment that it needs.")]
    NeededSegmentSkipped,
    [Planted("Corrupt members", 3, "The superblock keeps its membership when the member takes a snapshot.")]
    MembershipNotInSuperblock,
    [Planted("Corrupt members", 3, "Recovery ignores a change of the membership that lies behind corruption.")]
    MembershipBehindCorruptionIgnored,
    [Planted("Files set aside", 3, "Recovery deletes the files of a corrupt folder without setting them aside.")]
    NothingSetAside,
    [Planted("Files set aside", 3, "Any entry of a later term lets a member delete the files that it has set aside.")]
    LaterTermDeletesSetAside,
    [Planted("The only voter", 3, "The only voter votes for another member, although its recovery takes its log for committed.")]
    OnlyVoterVotes,
    [Planted("Priorities", 3, "A leader hands over to a member with a higher priority as soon as that is healthy.")]
    PriorityWithoutStabilization,
    [Planted("Priorities", 3, "A leader hands over to a member with the same priority, which hands back.")]
    EqualPrioritiesAlternate,
    [Planted("Numbered touch reports", 3, "The response to the oldest touch report confirms the syncs of all reports under way.")]
    ResponseConfirmsLaterReports,
    [Planted("Bounded disk use", 3, "The short segments of many starts make no snapshot due, so they are never deleted.")]
    StartsPileUpSegments,

    [Planted("Deletions", 3, "Old snapshots are never deleted.")]
    OldSnapshotsKept,

    [Planted("Installed snapshots", 3, "A member begins a snapshot of its own while it installs a received one.")]
    SnapshotDuringInstall,
    [Planted("Room in the log", 3, "The leader's own clients wait for as long as any forwarded proposal does.")]
    OwnClientsStarve,
    [Planted("Room in the log", 3, "Forwarded proposals wait for as long as any of the leader's own clients does.")]
    FollowersStarve,
    [Planted("Elections", 3, "An election timeout that has grown never comes down again.")]
    TimeoutStaysRaised,
    [Planted("Members without a leader", 3, "Read-only connections stay open when there is a leader again.")]
    ReadOnlyNeverEnds,
    [Planted("Members without a leader", 3, "A member that has lost its leader takes itself for serving.")]
    ServesWithoutLeader,
    [Planted("Settings in the log", 3, "The leader deletes containers that have never had a child.")]
    UnusedContainerDeleted,
    [Planted("The container cleaner", 3, "A deletion hits a container that was created again since it was proposed.")]
    RecreatedContainerDeleted,
    [Planted("The container cleaner", 3, "A deletion hits a container whose data were set since it was proposed.")]
    ContainerDataNotRechecked,
    [Planted("The container cleaner", 3, "The leader proposes to delete containers to which clients have written data.")]
    WrittenContainerProposed,
    [Planted("The container cleaner", 3, "A container with data stays although its last child has expired.")]
    ExpiredContainerKept,
    [Planted("The container cleaner", 3, "An expiry also ends the containers with data above the direct parent.")]
    ExpiryReachesAncestors,
    [Planted("The container cleaner", 3, "A container is deleted although its data was set after its last child expired.")]
    DataAfterExpiryIgnored,
    [Planted("Lost appends", 3, "After a lost append, each answer of the follower begins another confirmation round.")]
    RoundsNeverEnd,
    [Planted("Late hosts", 1, "Each pause restarts the time to read, so a leader with regular pauses closes no session.")]
    PauseRestartsReading,
    [Planted("Throttled connections", 1, "The session of a throttled connection is touched for ever.")]
    ThrottledForEver,
    [Planted("Throttled connections", 1, "The session of a frozen, throttled client is touched for the longest session timeout.")]
    FrozenClientTouched,
    [Planted("Requests after a ping", 3, "The requests of a client that knows only ZooKeeper do not wait for earlier pongs.")]
    RepliesPassPongs,
    [Planted("Unanswered touch reports", 3, "A member whose touch reports stay unanswered keeps its clients.")]
    UnconfirmedSessionsServed,
    [Planted("Unanswered touch reports", 3, "The wait for a response begins again each time the member loses its leader.")]
    LostLeaderEndsWait,
    [Planted("Unanswered touch reports", 3, "A follower that has once rejected new clients does so until it restarts.")]
    RejectsClientsForever,
    [Planted("Confirmed pongs", 3, "The leader ignores the touch that a follower reports for a session whose silence is in the log.")]
    ReportedTouchIgnored,
    [Planted("Confirmed pongs", 3, "A follower reports a touch again and again, for as long as its connection is open.")]
    ReportsRepeatTouches,
    [Planted("Corrupt members", 3, "A corrupt member waits for an entry that it never had.")]
    RepairTargetInflated,
    [Planted("Room in the log", 3, "A member refuses to start with more than four entries that are not known to be committed.")]
    RecoveryRefusesTail,
    [Planted("Watch events", 3, "The older setWatches, with which a view asks what has changed, reports no change of data.")]
    QueryMissesChange,
    [Planted("Cutover", 3, "A restore continues a fixed number of terms after its backup, so a second restore repeats the zxids.")]
    RestoreRepeatsTerm,
    [Planted("Cutover", 3, "A session that a restore or an export leaves out keeps its ephemerals.")]
    LeftOutKeepsEphemerals,
    [Planted("Cutover", 3, "A restore does not wait until the owners of the sessions in its backup have given up.")]
    RestoreIgnoresSessions,
    [Planted("Cutover", 3, "Imported sessions get a short timeout in place of their own.")]
    ImportDropsTimeouts,
    [Planted("Format versions", 3, "An upgrade is committed although a member runs the previous release.")]
    CommitIgnoresOldMember,
    [Planted("Format versions", 3, "A member writes its journal while a new format version is on its way to the superblock.")]
    JournalBeforeFormat,
    [Planted("Leaders that cannot apply", 3, "A leader whose disk for snapshots hangs keeps the leadership, and applies nothing.")]
    StalledLeaderStays,
    [Planted("Leaders that cannot apply", 3, "A member that cannot apply takes the leadership back.")]
    StalledMemberCampaigns,
    [Planted("Leaders that cannot apply", 3, "A follower tells a stalled leader that its disks work, without waiting for them.")]
    ProbeIgnoresDisk,
    [Planted("Degraded links", 3, "A leader with packet loss or a congested link keeps the leadership.")]
    SickLeaderStays,
    [Planted("Degraded links", 3, "A leader never gives up a handover that it began for its links, and takes no write again.")]
    LinkTransferNeverEnds,
    [Planted("Degraded links", 3, "A priority pulls the leadership back to a member with bad links.")]
    PriorityIgnoresLinks,
    [Planted("Degraded links", 3, "The age of a probe's echo is not converted from the peer's clock.")]
    DriftLooksLikeDelay,
    [Planted("Work", 3, "Each step looks at all entries in memory, which is within the bound of a step.")]
    LogScannedInEachStep,
    [Planted("Confirmation rounds", 3, "A leader ignores the responses of a member that is several confirmed rounds behind.")]
    LateResponsesIgnored,
    [Planted("Delayed events", 3, "A pong does not send the delayed events of its connection first.")]
    PongPassesDelayedEvents,
    [Planted("Delayed events", 3, "An event that is not delayed passes the delayed events of its connection.")]
    EventPassesDelayedEvents,
    [Planted("Delayed events", 3, "A member closes a connection without sending its delayed events.")]
    DelayedEventsLostAtClose,
    [Planted("Delayed events", 3, "The interval of a directory is not limited to a second.")]
    EventsDelayedTooLong,
    [Planted("Delayed events", 1, "A member does not ask to be called when a delayed event is due.")]
    DelayedEventsWithoutTimer,
    [Planted("Delayed events", 3, "The first change of a quiet directory is delayed, too.")]
    FirstChangeDelayed,
    [Planted("Delayed events", 3, "The child events of a small directory are delayed.")]
    SmallDirectoryDelayed,
    [Planted("Delayed events", 3, "The deletion of a znode, for which the next holder of a lock waits, is delayed like a child event.")]
    LockWaiterDelayed,
    [Planted("Delayed events", 3, "An event is delayed for the owner of the directory's first ephemeral sequential child.")]
    FirstContenderDelayed,
    [Planted("Large replies", 3, "A cached list or cached data are used for another version of the same length.")]
    CachedVersionIgnored,
    [Planted("The fence", 3, "A witness takes a process that /proc hides for another one with the same pid.")]
    HiddenProcessIsDead,
    [Planted("The fence", 3, "A witness believes a session file that was copied from another machine.")]
    CopiedFileIsProof,
    [Planted("Fleets", 3, "A change fires all watches of a znode, but only the first 24 watchers get the event.")]
    LateWatchersForgotten,
    [Planted("Fleets", 3, "A touch report with 16 or more sessions is sent again at once, so the load of a busy moment never ends.")]
    LargeReportsRepeated,
    [Planted("Catching up", 3, "A follower declines a snapshot if its log has any entry at that index, and commits up to it.")]
    SnapshotMatchedByIndexAlone,
    [Planted("Forwarded proposals", 3, "A former leader does not take back its own proposal from the last truncated entry.")]
    LastTruncatedProposalNotTakenBack,
    [Planted("Format versions", 3, "An empty server joins with the newest format version of its program, not that of the ensemble.")]
    JoinerUsesOwnNewestFormat,
    [Planted("Fault model", 1, "Recovery keeps what it has loaded of a snapshot that turns out to be corrupted.")]
    HalfLoadedStateKept,
    [Planted("Replaced journals", 3, "If recovery finds no segment that counts, it numbers new segments from 1.")]
    SegmentNumbersRestartAfterInstall,
    [Planted("Torn tail or corruption", 1, "Corruption in exactly the last flushed entry is cut as a torn tail.")]
    LastFlushedEntryCutAsTorn,
    [Planted("Fair queueing", 3, "If the leader's own clients wait when its term ends, they get no turn in its later terms.")]
    OwnTurnFlagSurvivesClear,
    [Planted("The scheduler of clients", 1, "A paused connection stays paused if the other queues are full when its own empties.")]
    PausedUntilTotalIsLow,
    [Planted("Late hosts", 1, "After inputs have queued up, the leader checks sessions only up to that time.")]
    QueuedInputsHorizonSticks,
    [Planted("Watch events", 1, "A client that reconnects gets no event for a child watch on a znode that was deleted in between.")]
    ReplayKeepsChildWatchOfDeletedZnode,
    [Planted("Touches at append", 3, "A follower drops the reply to a closeSession if the leader refuses the session's touch first.")]
    CloseReplyDropped,
    [Planted("Corrupt members", 3, "A received snapshot clears the repair target in the superblock, even if it ends before it.")]
    InstallClearsRepairTarget,
    [Planted("Durable before it counts", 1, "Recovery does not flush the newest segment.")]
    RecoverySkipsFlush,
    [Planted("Torn tail or corruption", 1, "The flush mark of a segment covers the batch with which it is written.")]
    SegmentMarkAheadOfFlush,
    [Planted("Catching up", 3, "A leader forgets that its snapshot was unreadable, and begins to send it again.")]
    CorruptSnapshotOfferedAgain,
    [Planted("The window of a snapshot", 3, "A snapshot transfer ends after 30 s, although its receiver responds.",
        Scenario = "a-long-snapshot-transfer")]
    TransferTimeoutNotRenewed,
    [Planted("Confirmed pongs", 3, "A sync whose touch was postponed does not get the number of its round.")]
    PostponedSyncKeepsNoRound,
    [Planted("Throttled connections", 3, "The server goes on touching the session of a connection that is no longer throttled.")]
    ReleasedConnectionKeptAlive,
    [Planted("Settings in the log", 3, "The proposed deletion of a TTL znode does not check its age again.")]
    TtlAgeNotRecheckedOnApply,
    [Planted("Silence in the log", 3, "A write that is skipped or refused as moved does not end the silence of its session.")]
    SkippedWriteKeepsSilence,
    [Planted("Replaced journals", 3, "Recovery takes a tail mark in the first segment for that of a replaced journal.")]
    MarkInFirstSegmentIgnored,
    [Planted("Watch events", 3, "A client that sets its watches again in several frames drops the path at each split.")]
    RearmDropsPathAtSplit,
    [Planted("The tree", 3, "The deletion of an ephemeral at the end of its session keeps the pzxid of the parent.")]
    SessionEndKeepsPzxid,
    [Planted("Forwarded proposals", 3, "A proposal that is skipped for a known gap still counts as logged, and is not sent again.")]
    SecondGapStaysLogged,
    [Planted("Confirmation rounds", 3, "The read index is what the leader has applied instead of what it has committed.")]
    ReadIndexFromApplied,
    [Planted("Corrupt members", 3, "A start that finds no corruption clears a repair target that the log has not reached.")]
    CleanRestartEndsRepair,
    [Planted("Corrupt members", 3, "A corrupt member never ends its recovery if another one has connected in the meantime.")]
    LinkStallsRecovery,
    [Planted("Members without a leader", 3, "A member without a leader reports its role and waits anew, and closes no connection.")]
    NewRoleRestartsWait,
    [Planted("Members without a leader", 3, "A follower ignores a request to stop.")]
    FollowerIgnoresStop,
    [Planted("Members without a leader", 3, "A follower that has lost a leader never serves again.")]
    FollowerNeverServesAgain,

    [Planted("Members without a leader", 3, "A leader change disconnects the clients of the other members.")]
    LeaderChangeDisconnects,
    [Planted("Reconfigurations", 3, "A leader that has paused proposals for a reconfig never takes any again.")]
    ReconfigStopsProposalsForEver,
    [Planted("Reconfigurations", 3, "A leader stays in a joint membership while a voter that it removes is down.")]
    RemovalWaitsForDeadMember,
    [Planted("Confirmation rounds", 1, "In a joint membership, a majority of the old voters alone confirms a round.")]
    OldMajorityConfirms,
    [Planted("Segments", 3, "Recovery ignores the second copy of a segment header.")]
    SecondHeaderCopyIgnored,
    [Planted("Corrupt members", 3, "A member that finds corruption forgets for whom it has voted.")]
    CorruptionForgetsVote,
    [Planted("Members without a leader", 3, "A member answers a sync on a read-only connection as if a leader had confirmed it.")]
    ReadOnlyAnswersSync,
    [Planted("Corrupt members", 3, "A corrupt member refuses to start, although the others could repair it.")]
    CorruptionStopsMember,
    [Planted("Reconfigurations", 3, "A reconfig changes the data of /zookeeper/config, and keeps its mzxid.")]
    ReconfigKeepsConfigZxid,
    [Planted("Replaced disks", 3, "A reconfig adds a server with the disk id of its last frame, and waits for no answer.")]
    JoinerKeepsWipedDisk,
    [Planted("Identity after a takeover", 3, "After a takeover, the ensemble id and the disk ids follow from the server ids.")]
    TakeoverIdNotRandom,
    [Planted("Identity after a takeover", 3, "A member takes the frames of another ensemble.")]
    StrangersAccepted,
    [Planted("Imports that differ", 3, "Each member deletes an orphaned ephemeral with the zxid at which its import ends.")]
    OrphanTakesImportZxid,
    [Planted("Imports that differ", 3, "A member keeps an orphaned ephemeral that ZooKeeper creates after the import.")]
    FollowedOrphanKept,
    [Planted("Imports that differ", 3, "A member keeps an imported state that differs from the ensemble's.")]
    DifferentImportsKept,
    [Planted("Imports that differ", 3, "A member keeps an applied ZooKeeper transaction that the leader has replaced.")]
    ReplacedImportKept,
    [Planted("Imports that differ", 3, "A member gives up an imported state that is the ensemble's.")]
    EqualImportRejected,
    [Planted("Takeover", 3, "A member does not read the logs again after ZooKeeper has ended.")]
    EndOfLogsNotRead,
    [Planted("Takeover", 3, "A member takes a long hole in a log of ZooKeeper for its end, although whole records follow.")]
    HoleEndsLog,
    [Planted("Takeover", 3, "An import refuses an ensemble that has crashed during its first snapshot.")]
    TornFirstSnapshotRefused,
    [Planted("Takeover", 3, "The first term follows the last transaction, not the epoch that ZooKeeper had accepted.")]
    TakeoverIgnoresAcceptedEpoch,
    [Planted("Takeover", 1, "An import leaves out the sessions in ZooKeeper's snapshot.")]
    SnapshotSessionsNotImported,
    [Planted("Takeover", 3, "A member keeps its clients and reads their requests after all writes have stopped.")]
    StoppedMemberServes,
    [Planted("Takeover", 3, "Entries behind the one that stops all writes still take effect.")]
    WritesApplyAfterStop,
    [Planted("Cutover", 3, "An export with stopped writes leaves out the sessions of a rollback window.")]
    ExportEndsRollbackSessions,

    [Planted("Members first", 3, "Frames of members wait in line with those of clients.")]
    MembersWaitInLine,

    [Planted("The admission gate", 3, "A host works on each new connection at once.")]
    NoAdmissionGate,

    [Planted("The admission gate", 3, "The gate takes the oldest connection also under overload.")]
    OldestConnectionFirst,

    [Planted("Postponed expiry", 3, "Sessions expire while their clients wait at the gate.")]
    ExpiryNotPostponed,

    [Planted("Postponed expiry", 3, "Expiry is postponed for as long as clients wait.")]
    PostponedWithoutEnd,

    [Planted("Autopilot", 3, "The autopilot accepts an empty server as soon as it hears it.")]
    UnstableDiskAccepted,

    [Planted("Autopilot", 3, "The autopilot takes a disk with data for a new one.")]
    UsedDiskAccepted,

    [Planted("Replacements", 3, "A replacement opens its client ports before it serves.")]
    ReplacementOpensEarly,

    [Planted("Replacements", 3, "A replacement forgets at a restart that it has met a cluster.")]
    ReplacementForgetsCluster,

    [Planted("Autopilot", 3, "The autopilot acts on the list of a single voter.")]
    OneFileDecides,

    [Planted("Autopilot", 3, "The autopilot removes members while the remaining voters still want them.")]
    RemainingVotersNotAsked,

    [Planted("Autopilot", 3, "The autopilot counts on servers that have not flushed the barrier.")]
    ChangeBeforeBarrier,

    [Planted("Autopilot", 3, "An empty server that is the only wanted member starts a new ensemble.")]
    WantedServersFoundEnsemble,

    [Planted("Autopilot", 3, "The autopilot does not remove the leader.")]
    LeaderNeverLeaves,

    [Planted("Autopilot", 3, "A voter whose line has left the file does not look into its folder, and cannot start.")]
    VoterNeedsItsLine,

    [Planted("Autopilot", 3, "The autopilot removes voters before their successors have a vote.")]
    RemovalBeforePromotion,

    [Planted("Autopilot", 3, "The autopilot replaces a disk while another wanted member still has no disk id.")]
    TwoDisksAtOnce,

    [Planted("Moves and clones", 3, "A member without a leader also dials the addresses in a foreign list.")]
    ForeignListDialed,

    [Planted("Moves and clones", 3, "The leader of a moved cluster keeps the addresses that a reconfig has set.")]
    ForeignListKept,

    [Planted("Moves and clones", 3, "Two members without an address count as a port conflict, and block changes.")]
    MissingAddressesConflict,

    [Planted("Addresses", 3, "After a reconfig, members dial only their server lines, and not the added servers.")]
    AddedMembersNotDialed,

    [Planted("Priorities", 3, "An operator's move overrules priorities only in the term before the successor is elected.")]
    MoveEndsAtElection,

    [Planted("Large replies", 3, "Cached data are identified by slot and version number, which a new znode can repeat.")]
    CachedDataOutlivesZnode,

    [Planted("The budget of clients", 1, "A read waits for memory although a write behind it is proposed already.")]
    ReadPostponedBehindProposal,

    [Planted("The budget of clients", 1, "A read that has waited for memory is not admitted when its turn comes.")]
    WaitingReadNeverResumed,

    [Planted("The .NET client", 3, "A contender takes the previous znode of its own session for its only predecessor, across others.")]
    LocalQueueSkipsStranger,

    [Planted("The .NET client", 3, "A contender whose first znode was deleted keeps its twin, for which kazoo waits.")]
    TwinLeftBehind,

    [Planted("The .NET client", 3, "A consumer that has lost the reply to its delete gives up, and the item is lost.")]
    ReceiptNotChecked,

    [Planted("Work", 1, "Each read that is answered moves the bodies of all requests behind it.")]
    QueueMovedPerRead,

    [Planted("Recipes", 3, "A semaphore's waiter watches only its nearest predecessor, and sleeps although a permit is free.")]
    WaiterMissesFreePermit,

    [Planted("The .NET client", 3, "A write that times out after it was sent is reported as not executed.")]
    TimedOutWriteNotExecuted,

    [Planted("The .NET client", 3, "A client takes a connection that is closed after a session timeout for the end of its session.")]
    OutageEndsSession,

    [Planted("The .NET client", 3, "A client delivers no events to its recursive watches.")]
    RecursiveEventsDropped,

    [Planted("The .NET client", 3, "A registration does not repeat an update whose outcome is unknown.")]
    LostUpdateNotRetried,

    [Planted("Late hosts", 3, "A pass through the waiting inputs ends before each connection has had its turn.")]
    PassSkipsTurns,

    [Planted("State invariants", 3, "A leader still counts a forwarded proposal that has left its queue.", IsForStateChecks = true)]
    ForwardedCountNotLowered,

    [Planted("State invariants", 3, "A client still counts a watch request that has been answered.", IsForStateChecks = true)]
    AnsweredWatchStillCounted,

    [Planted("The baseline", 3, "A new leader keeps the closed connections of its unreported touches.", IsForStateChecks = true)]
    LeaderKeepsUnreportedTouches,

    [Planted("Confirmed pongs", 5, "A leader confirms the touch report of one of five voters without a round.")]
    TwoOfFiveConfirm,

    [Planted("Confirmed pongs", 3, "A leader confirms a touch report of an older term without a round.")]
    OlderReportConfirms,

    [Planted("Reconfigurations", 3, "A leader does not take on a removed observer as a non-member, even after the change.")]
    RemovedObserverLeftOut,
    [Planted("Moving cursor", 3, "A member names its snapshot before its journal has flushed the snapshot's last entry.")]
    SnapshotAheadOfJournal,

    [Planted("The baseline", 3, "A member never deletes a corrupt snapshot that recovery has skipped.",
        IsForStateChecks = true, Scenario = "a-skipped-snapshot-is-deleted")]
    SkippedSnapshotForgotten,

    [Planted("Takeover", 3, "If the imported states differ, the leader waits for an absent voter without a time limit.",
        Scenario = "takeover-waits-for-a-tiebreaker")]
    ComparisonWaitsForever,

    [Planted("Corrupt members", 3, "After a torn tail, a member waits for the entry that it was writing as if it had acknowledged it.",
        Scenario = "a-repaired-member-loses-power")]
    TornTailNeedsRepair,

    [Planted("Bounded disk use", 1, "A stopping server waits a heartbeat interval for each segment that it deletes.",
        Scenario = "a-stop-deletes-many-segments")]
    StopPausesPerSegment,

    [Planted("Snapshots", 1, "A stopping server writes only two znodes of its last snapshot in a batch.",
        Scenario = "a-slow-snapshot-during-a-stop")]
    LastSnapshotCrawls,
}

/// <summary>The description of a planted bug.</summary>
[AttributeUsage(AttributeTargets.Field)]
internal sealed class PlantedAttribute(string after, int members, string what) : Attribute
{
    /// <summary>
    /// What the bug is modeled on: the ids of known incidents (such as S-33), or the headings of the rules that it violates in
    /// kernel/docs/design.md and its subpages.
    /// </summary>
    public string After => after;

    /// <summary>The number of members needed to reproduce the bug.</summary>
    public int Members => members;

    /// <summary>What the bug does, in a sentence.</summary>
    public string What => what;

    /// <summary>
    /// Whether the bug is meant to be caught by the internal-state checkers (<c>StateInvariants</c> and <c>Baseline</c>). For all other
    /// bugs, violations from those two checkers are ignored.
    /// </summary>
    public bool IsForStateChecks { get; set; }

    /// <summary>The name of the scenario file that exposes the bug, if no world of the swarm does.</summary>
    public string? Scenario { get; set; }
}

/// <summary>
/// The set of active planted bugs. It is thread-local, so that simulations on different threads can run with different bugs.
/// </summary>
internal static class Bugs
{
    [ThreadStatic]
    private static bool[]? s_isActive;

    /// <summary>Activates the given bugs on this thread, and deactivates all others.</summary>
    public static void Activate(params Bug[] bugs) => s_isActive = [.. Enum.GetValues<Bug>().Select(bug => bugs.Contains(bug))];

    /// <summary>Returns whether a bug is active.</summary>
    public static bool IsOn(Bug bug) => s_isActive is { } active && active[(int)bug];
}
