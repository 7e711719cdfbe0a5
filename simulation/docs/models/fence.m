-- The session fence: a client stops relying on its session before the session is closed. ../specification.md explains it.

const
  Timeout: 12;
  Slow: 2;                  -- in a tick of true time, each clock advances by Slow..Fast: a drift bound of 1/5
  Fast: 3;
  Room: 2;                  -- the uncommitted entries about the session that fit into the log

  -- The switches. All are true in the kernel. Each gives a counterexample if it is false.
  FromSending: true;        -- the fence counts from the request, not from the reply
  AllowForDrift: true;      -- the client waits for less than the timeout
  ConfirmedOnly: true;      -- only replies that a leader has confirmed move the fence; reads do not
  RefuseWhenClosing: true;  -- no touch counts after the close is appended
  WaitForEntry: true;       -- a reply waits until the entry that ends a silence is committed
  ElectedAfter: true;       -- a replaced leader confirms only requests that were sent before it was replaced

type
  Time: 0..Timeout;
  Kind: enum { silent, touched, close };

var
  -- The client and its request. Times are by its clock.
  request: enum { none, sent, recorded, confirmed };
  age: Time;                -- since the request was sent
  fence: Time;              -- until the client stops relying on the session

  -- The newest established leader. Times are by its clock.
  idle: Time;               -- since the last touch
  isLogged, isClosing: boolean;
  tail: array [1..Room] of record kind: Kind; silence: Time; end;     -- its uncommitted entries
  length: 0..Room;
  awaited: 0..Room;         -- how many of them must be committed before the request is confirmed

  -- A replaced leader that does not know it yet. It commits nothing more.
  formerMayConfirm: boolean;

  -- The committed state.
  silence: Time;
  isClosed: boolean;

function Lease(): Time; begin return AllowForDrift ? Timeout * Slow / Fast : Timeout; end;

procedure Init(); begin
  request := none; age := 0; fence := Lease();
  idle := 0; isLogged := false; isClosing := false; clear tail; length := 0; awaited := 0;
  formerMayConfirm := false; silence := 0; isClosed := false;
end;

procedure Pass(client: Time; leader: Time); begin
  fence := fence > client ? fence - client : 0;
  if request != none then age := age < Timeout - client ? age + client : Timeout; end;
  idle := idle < Timeout - leader ? idle + leader : Timeout;
end;

-- The client. Here and below, an action X may happen whenever MayX holds. ---------------------------------------------

function MaySend(): boolean; begin return request = none; end;
procedure Send(); begin request := sent; if ElectedAfter then formerMayConfirm := false; end; end;

procedure Forget(); begin request := none; age := 0; awaited := 0; end;

function MayReceive(): boolean; begin return request = confirmed | (request = sent & !ConfirmedOnly); end;
procedure Receive(); begin
  if !FromSending then age := 0; end;
  if age < Lease() & Lease() - age > fence then fence := Lease() - age; end;
  Forget();
end;

-- The leader ----------------------------------------------------------------------------------------------------------

procedure Append(kind: Kind; time: Time); begin
  length := length + 1; tail[length].kind := kind; tail[length].silence := time;
end;

-- Any request of the session causes a touch. If the log calls the session silent, the touch needs an entry.
function MayTouch(): boolean; begin
  return !isClosed & (!isClosing | !RefuseWhenClosing) & (isLogged -> length < Room);
end;
procedure Touch(); begin
  if isLogged then Append(touched, 0); isLogged := false; end;
  idle := 0;
  if request = sent then
    request := recorded;
    for i: 1..Room do if tail[i].kind = touched then awaited := i; end; end;
  end;
end;

-- A quorum answers a round that began after the touch, or the leader and the sender of the report are a quorum.
function MayConfirm(): boolean; begin return request = recorded & (awaited = 0 | !WaitForEntry); end;
procedure Confirm(); begin request := confirmed; end;

-- A report reaches the replaced leader late. The newest leader never learns of the touch.
function MayConfirmLate(): boolean; begin return request = sent & formerMayConfirm; end;

function MayLogSilence(): boolean; begin return idle >= Timeout / 2 & !isLogged & !isClosing & length < Room; end;
procedure LogSilence(); begin Append(silent, idle); isLogged := true; end;

function MayExpire(): boolean; begin return idle = Timeout & !isClosing & length < Room; end;
procedure Expire(); begin Append(close, 0); isClosing := true; end;

function MayCommit(): boolean; begin return length > 0; end;
procedure Commit(); begin
  if tail[1].kind = close then isClosed := true; else silence := tail[1].silence; end;
  for i: 1..Room do if i < Room then tail[i] := tail[i + 1]; else clear tail[i]; end; end;
  length := length - 1;
  if awaited > 0 then awaited := awaited - 1; end;
end;

-- Another leader commits its no-op entry. The entries of former leaders were committed before that, or are gone.
procedure Elect(); begin
  if !isClosing & !isLogged & forall i: 1..Room do i <= length -> tail[i].kind != touched end then
    formerMayConfirm := true;
  end;
  idle := silence; isLogged := silence > 0; isClosing := isClosed; clear tail; length := 0; awaited := 0;
  if request = recorded then request := sent; end;
end;

invariant "no close before the fence" isClosed -> fence = 0;

-- Search --------------------------------------------------------------------------------------------------------------

startstate begin Init(); end;

ruleset client: Slow..Fast; leader: Slow..Fast do rule "tick" begin Pass(client, leader); end; end;
rule "send" MaySend() ==> begin Send(); end;
rule "disconnect" begin Forget(); end;
rule "receive" MayReceive() ==> begin Receive(); end;
rule "touch" MayTouch() ==> begin Touch(); end;
rule "confirm" MayConfirm() ==> begin Confirm(); end;
rule "confirm late" MayConfirmLate() ==> begin Confirm(); end;
rule "log silence" MayLogSilence() ==> begin LogSilence(); end;
rule "expire" MayExpire() ==> begin Expire(); end;
rule "commit" MayCommit() ==> begin Commit(); end;
rule "elect" begin Elect(); end;

cover "a session is closed" isClosed;
cover "a reply waits for an entry" awaited > 0;
cover "a replaced leader confirms" MayConfirmLate();
