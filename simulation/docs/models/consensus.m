-- Raft with joint consensus, disk ids, the repair of corrupt members and touch reports. ../specification.md explains it.

const
  -- The size of the world.
  Servers: 3;
  Founders: 3;              -- 1..Founders are the first voters; a reconfig adds the other servers
  Kept: 3;                  -- the same reconfig removes the founders above Kept
  Terms: 2;
  Entries: 3;
  Writes: 0;                -- how often each of these four events may happen
  Wipes: 0;
  Corruptions: 0;
  LostTargets: 0;
  Reports: false;           -- whether a server may send a touch report

  -- The switches. All are true in the kernel. Each gives a counterexample if it is false.
  JointElection: true;      -- the outgoing voters must elect too
  JointCommit: true;        -- the outgoing voters must acknowledge too
  OneChangeAtATime: true;   -- a membership is committed before the next is appended
  CheckDiskIds: true;        -- votes and acknowledgements under another disk id do not count
  DiskIdInTwoSteps: true;    -- a voter loses its disk id before it gets another
  VoteByTarget: true;       -- a corrupt member votes as if its log ended at its repair target
  LostAbstains: true;       -- a member that lost its repair target does not vote
  IntactCandidates: true;   -- a corrupt member starts no election
  ReportByQuorum: true;     -- a report needs no round only if its sender and the leader are a quorum,
  ReportJoint: true;        -- also of the outgoing voters,
  ReportDiskId: true;       -- by the disk id in the report,
  ReportTerm: true;         -- and only in the term of the report

type
  Server: 1..Servers;
  Term: 0..Terms;
  Index: 0..Entries;
  DiskId: 0..Wipes + 1;      -- 0: none
  ServerSet: array [Server] of boolean;
  Membership: record
    incoming, outgoing: ServerSet;      -- outgoing is empty unless the membership is joint
    diskId: array [Server] of DiskId;
  end;
  Position: record term: Term; index: Index; end;

var
  -- What the leader of each term has sent. It stays after the term, so an append can arrive late, twice or never.
  sent: array [Term] of record
    log: array [Index] of record term: Term; membership: Membership; end;   -- with the membership as of each entry
    length, commit: Index;
  end;

  -- The disks. A log is given by its last position p: it is sent[p.term].log up to p.index.
  last: array [Server] of Position;
  term: array [Server] of Term;
  voted: ServerSet;
  diskId: array [Server] of DiskId;
  health: array [Server] of enum { intact, corrupt, lostTarget };
  target: array [Server] of Position;

  -- The roles, and the answers that were sent to each candidate and leader. These may be counted at any later time.
  role: array [Server] of enum { follower, candidate, leader };
  votes: array [Server] of ServerSet;
  match: array [Server] of array [Server] of array [1..Wipes + 1] of Index;

  -- A touch report. It can arrive at any server, at any later time, and any number of times.
  report: record
    sender: Server; term: Term;
    diskId: DiskId;         -- 0 until the report is sent
    newestLeader: Term;     -- not in the frame: the newest term that had a leader when the report was sent
  end;

  observed: Membership;     -- only for traces: a membership that the kernel has

-- Definitions ---------------------------------------------------------------------------------------------------------

-- A membership is in force as soon as it is in the log, and no longer when it is truncated.
function InForce(s: Server): Membership; begin return sent[last[s].term].log[last[s].index].membership; end;

function IsJoint(m: Membership): boolean; begin return exists s: Server do m.outgoing[s] end; end;

function Counts(m: Membership; s: Server; b: DiskId): boolean; begin return m.diskId[s] = b | !CheckDiskIds; end;

function IsMajority(group: ServerSet; voters: ServerSet): boolean;
var all, present: 0..Servers;
begin
  all := 0; present := 0;
  for s: Server do
    if voters[s] then all := all + 1; if group[s] then present := present + 1; end; end;
  end;
  return all = 0 | 2 * present > all;
end;

function IsQuorum(group: ServerSet; m: Membership; both: boolean): boolean; begin
  return IsMajority(group, m.incoming) & (IsMajority(group, m.outgoing) | !both);
end;

function Reaches(p: Position; q: Position): boolean; begin
  return p.term > q.term | (p.term = q.term & p.index >= q.index);
end;

-- Whether the log of the leader of t contains a position.
function Contains(t: Term; p: Position): boolean; begin
  return p.index <= sent[t].length & sent[t].log[p.index].term = p.term;
end;

procedure Locate(var p: Position; t: Term; i: Index); begin p.term := sent[t].log[i].term; p.index := i; end;

procedure Init(); begin
  clear sent; clear last; clear term; clear voted; clear health; clear target; clear role; clear votes; clear match;
  clear report;
  for s: Server do
    diskId[s] := 1;
    if s <= Founders then sent[0].log[0].membership.incoming[s] := true; sent[0].log[0].membership.diskId[s] := 1; end;
  end;
end;

-- Elections. Here and below, an action X may happen whenever MayX holds. ----------------------------------------------

procedure StepDown(s: Server); begin role[s] := follower; clear votes[s]; clear match[s]; end;

procedure LearnTerm(s: Server; t: Term); begin
  if t > term[s] then term[s] := t; voted[s] := false; StepDown(s); end;
end;

-- A removed voter may be the only server that holds its removal, so any membership in its log will do.
function MayCampaign(s: Server; t: Term): boolean; begin
  return t > term[s] & (health[s] = intact | !IntactCandidates)
    & exists i: Index do i <= last[s].index & Counts(sent[last[s].term].log[i].membership, s, diskId[s]) end;
end;
procedure Campaign(s: Server; t: Term); begin
  LearnTerm(s, t); role[s] := candidate; voted[s] := true; votes[s][s] := Counts(InForce(s), s, diskId[s]);
end;

function MayVote(s: Server; c: Server): boolean; begin
  return role[c] = candidate & (term[s] < term[c] | (term[s] = term[c] & !voted[s]))
    & Reaches(last[c], last[s])
    & (health[s] = corrupt & VoteByTarget -> Reaches(last[c], target[s]))
    & (health[s] != lostTarget | !LostAbstains);
end;
procedure Vote(s: Server; c: Server); begin
  LearnTerm(s, term[c]); voted[s] := true;
  if Counts(InForce(c), s, diskId[s]) then votes[c][s] := true; end;
end;

function MayLead(s: Server): boolean; begin
  return role[s] = candidate & IsQuorum(votes[s], InForce(s), JointElection);
end;
procedure Lead(s: Server); begin
  assert sent[term[s]].length = 0 "election safety";
  role[s] := leader; clear votes[s];
  for i: Index do if i <= last[s].index then sent[term[s]].log[i] := sent[last[s].term].log[i]; end; end;
  sent[term[s]].length := last[s].index;
end;

-- Replication and changes of the membership ---------------------------------------------------------------------------

function MayBecome(old: Membership; new: Membership): boolean; begin
  if IsJoint(old) then        -- the final membership
    return !IsJoint(new) & new.incoming = old.incoming
      & forall s: Server do new.incoming[s] -> new.diskId[s] = old.diskId[s] end;
  elsif IsJoint(new) then     -- a reconfig
    return new.outgoing = old.incoming
      & forall s: Server do new.diskId[s] = old.diskId[s] | old.diskId[s] = 0 | new.diskId[s] = 0 | !DiskIdInTwoSteps end;
  else                        -- disk ids for voters that have none
    return new.incoming = old.incoming & forall s: Server do new.diskId[s] = old.diskId[s] | old.diskId[s] = 0 end;
  end;
end;

-- An ordinary entry repeats the membership. A change waits until the leader has committed an entry of its term.
function MayAppend(s: Server; m: Membership): boolean; begin
  alias own: sent[term[s]]; current: own.log[own.length].membership do
    return role[s] = leader & own.length < Entries
      & (m = current
        | (MayBecome(current, m) & own.commit > 0 & (own.log[own.commit].membership = current | !OneChangeAtATime)));
  end;
end;
procedure Append(s: Server; m: Membership); begin
  alias own: sent[term[s]] do
    own.length := own.length + 1; own.log[own.length].term := term[s]; own.log[own.length].membership := m;
    Locate(last[s], term[s], own.length); match[s][s][diskId[s]] := own.length;
  end;
end;

procedure Store(s: Server; t: Term; i: Index); begin
  Locate(last[s], t, i);
  if health[s] = corrupt & Reaches(last[s], target[s]) then health[s] := intact; clear target[s]; end;
end;

-- A follower takes the log of the leader of t up to i and acknowledges it. It truncates only entries that conflict.
function MayAccept(s: Server; t: Term; i: Index): boolean; begin
  return t >= term[s] & i > 0 & i <= sent[t].length & !(role[s] = leader & term[s] = t);
end;
procedure Accept(s: Server; t: Term; i: Index); begin
  LearnTerm(s, t); StepDown(s);
  if i > last[s].index | sent[last[s].term].log[i].term != sent[t].log[i].term then Store(s, t, i); end;
  if health[s] != lostTarget & sent[t].log[i].term = t then     -- other acknowledgements commit nothing
    for l: Server do
      if role[l] = leader & term[l] = t & match[l][s][diskId[s]] < i then match[l][s][diskId[s]] := i; end;
    end;
  end;
end;

function MayCommit(l: Server; i: Index): boolean;
var holders: ServerSet;
begin
  if role[l] != leader | i <= sent[term[l]].commit | sent[term[l]].log[i].term != term[l] then return false; end;
  for s: Server do holders[s] := exists b: 1..Wipes + 1 do match[l][s][b] >= i & Counts(InForce(l), s, b) end; end;
  return IsQuorum(holders, InForce(l), JointCommit);
end;
procedure Commit(l: Server; i: Index); begin sent[term[l]].commit := i; end;

-- Faults of disks, and repair -----------------------------------------------------------------------------------------

procedure Wipe(s: Server); begin
  StepDown(s); diskId[s] := diskId[s] + 1;
  clear last[s]; term[s] := 0; voted[s] := false; health[s] := intact; clear target[s];
end;

-- A server restarts without the entries after i. Its term and vote survive.
procedure Corrupt(s: Server; i: Index); begin
  StepDown(s);
  if health[s] = intact then health[s] := corrupt; target[s] := last[s]; end;
  if health[s] = lostTarget then clear target[s]; end;
  Store(s, last[s].term, i);
end;

-- The same, but the server cannot tell where its log ended.
procedure LoseTarget(s: Server; i: Index); begin health[s] := lostTarget; Corrupt(s, i); end;

-- Repair without a leader: entries come from a log that contains the target, or is committed that far.
function MayFetch(s: Server; t: Term; i: Index): boolean; begin
  return health[s] = corrupt & i > last[s].index & Contains(t, last[s])
    & ((Contains(t, target[s]) & i <= target[s].index) | (target[s].index <= sent[t].commit & i <= sent[t].commit));
end;
procedure Fetch(s: Server; t: Term; i: Index); begin Store(s, t, i); LearnTerm(s, last[s].term); end;

-- The end of a leader's log takes the place of a lost target.
function MayBeginRepair(s: Server; t: Term): boolean; begin
  return health[s] = lostTarget & t >= term[s] & sent[t].length > 0;
end;
procedure BeginRepair(s: Server; t: Term); begin LearnTerm(s, t); Locate(target[s], t, sent[t].length); end;

function MayEndRepair(s: Server): boolean; begin
  return health[s] = lostTarget & target[s].index > 0 & Reaches(last[s], target[s]) & sent[term[s]].commit > 0;
end;
procedure EndRepair(s: Server); begin health[s] := intact; clear target[s]; end;

-- Touch reports -------------------------------------------------------------------------------------------------------

-- The requests in a report have arrived before it is sent. A copy that is sent later is a report of its own.
procedure Report(s: Server); begin
  report.sender := s; report.term := term[s]; report.diskId := diskId[s];
  for t: Term do if sent[t].length > 0 then report.newestLeader := t; end; end;
end;

-- Whether a leader confirms the report without a round.
function MayConfirm(l: Server): boolean;
var pair: ServerSet;
begin
  if report.diskId = 0 | role[l] != leader | sent[term[l]].commit = 0 then return false; end;
  clear pair;
  pair[report.sender] := Counts(InForce(l), report.sender, report.diskId) | !ReportDiskId;
  pair[l] := Counts(InForce(l), l, diskId[l]);
  return (report.term = term[l] | !ReportTerm) & (IsQuorum(pair, InForce(l), ReportJoint) | !ReportByQuorum);
end;

-- Properties. Election safety is asserted in Lead. --------------------------------------------------------------------

invariant "leader completeness"
  forall t: Term do
    sent[t].commit > 0 -> forall later: Term do
      later > t & sent[later].length > 0 -> sent[later].log[sent[t].commit].term = t
    end
  end;

invariant "no later leader before a confirmed report"
  forall l: Server do MayConfirm(l) -> report.newestLeader <= term[l] end;

-- Search --------------------------------------------------------------------------------------------------------------

var writes: 0..Writes; wipes: 0..Wipes; corruptions: 0..Corruptions; lostTargets: 0..LostTargets;

procedure TryAppend(s: Server; m: Membership); begin if MayAppend(s, m) then Append(s, m); end; end;

startstate "server 1 leads, and all founders hold its first entry" begin
  Init(); writes := 0; wipes := 0; corruptions := 0; lostTargets := 0;
  Campaign(1, 1);
  for s: 2..Founders do Vote(s, 1); end;
  Lead(1); Append(1, InForce(1));
  for s: 2..Founders do Accept(s, 1, 1); end;
  Commit(1, 1);
end;

ruleset s: Server do
  ruleset t: 1..Terms do
    rule "campaign" MayCampaign(s, t) & last[s].index < Entries ==> begin Campaign(s, t); end;
    rule "begin repair" MayBeginRepair(s, t) ==> begin BeginRepair(s, t); end;
    ruleset i: 1..Entries do
      rule "accept" MayAccept(s, t, i) ==> begin Accept(s, t, i); end;
      rule "fetch" MayFetch(s, t, i) ==> begin Fetch(s, t, i); end;
    end;
  end;
  ruleset c: Server do rule "vote" MayVote(s, c) ==> begin Vote(s, c); end; end;
  rule "lead" MayLead(s) ==> begin Lead(s); TryAppend(s, InForce(s)); end;
  rule "write" role[s] = leader & writes < Writes & last[s].index < Entries ==> begin
    writes := writes + 1; Append(s, InForce(s));
  end;
  rule "end repair" MayEndRepair(s) ==> begin EndRepair(s); end;
  rule "report" Reports & report.diskId = 0 ==> begin Report(s); end;
  rule "wipe" wipes < Wipes ==> begin wipes := wipes + 1; Wipe(s); end;
  ruleset i: 1..Entries do
    rule "commit" MayCommit(s, i) ==> begin Commit(s, i); end;
    rule "corruption" corruptions < Corruptions & i <= last[s].index ==> begin corruptions := corruptions + 1; Corrupt(s, i - 1); end;
    rule "lose target" lostTargets < LostTargets & i <= last[s].index ==> begin
      lostTargets := lostTargets + 1; LoseTarget(s, i - 1);
    end;
  end;

  rule "reconfig" role[s] = leader ==> var m: Membership; begin
    m := InForce(s); m.outgoing := m.incoming;
    for v: Server do
      m.incoming[v] := v <= Kept | v > Founders;
      if m.incoming[v] & !m.outgoing[v] then m.diskId[v] := diskId[v]; end;
    end;
    if m.incoming != m.outgoing then TryAppend(s, m); end;
  end;
  rule "leave joint" role[s] = leader ==> var m: Membership; begin
    m := InForce(s); clear m.outgoing;
    for v: Server do if !m.incoming[v] then m.diskId[v] := 0; end; end;
    if IsJoint(InForce(s)) then TryAppend(s, m); end;
  end;
  ruleset v: Server do
    rule "accept a new disk" role[s] = leader & diskId[v] > 1 ==> var m: Membership; begin
      m := InForce(s);
      if m.incoming[v] & m.diskId[v] != diskId[v] then
        if m.diskId[v] = 0 then m.diskId[v] := diskId[v];
        else m.outgoing := m.incoming; m.diskId[v] := DiskIdInTwoSteps ? 0 : diskId[v]; end;
        TryAppend(s, m);
      end;
    end;
  end;
end;

-- A world that is too small for this would prove nothing.
cover "a later leader commits" sent[Terms].commit > 0;
cover "a replaced leader confirms a report"
  Reports -> exists l: Server do MayConfirm(l) & l != report.sender & term[l] < Terms & sent[Terms].commit > 0 end;
