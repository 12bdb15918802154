using System.Buffers;
using System.IO.Pipelines;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Redis.Sentinels;
using Cluster.Server.Settings;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.PubSub;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis;

/// <summary>
/// One client connection, and its reading half. It splits the input into rounds of commands, submits their batches to the shards, and hands
/// the rounds to the <see cref="Writer"/>. While a command waits it goes on reading, because nothing else shows that the client has gone.
/// Invariants:
/// I1 It fills a round only while the ring has room, so the writer has finished with that round.
/// I2 The connection ends only after every submitted batch has completed, because shards write into its rounds.
/// I3 Once a chain has ended, no round is submitted until the ring is empty. It would overtake the deferred commands, which the writer
///   submits again, in order.
/// </summary>
internal sealed class RespConnection
{
    private const int RoundCommandsMax = 1024;
    private const int RoundBytesMax = 1024 * 1024;

    /// <summary>The target reply size of a round, estimated from recent replies. A good estimate avoids deferrals at the shards.</summary>
    private const long RoundReplyBytesAim = 4 * 1024 * 1024;

    /// <summary>After a client has sent without waiting for its replies, this many rounds are not combined with others (C29).</summary>
    private const int RoundsAfterOverlap = 1024;

    private readonly RespServices _services;
    private readonly PipeReader _input;
    private readonly RespParser _parser = new();
    private readonly ReceiveBuffer _received = new();
    private readonly CommandRouter _commands;
    private readonly ConnectionLane _lane;
    private readonly RoundRing _ring;
    private readonly AsyncSignal _roomAvailable = new();

    /// <summary>That of the command that is arriving. It passes to the command's round.</summary>
    private LinkedListNode<InputTurns.Turn>? _turn;

    private long _combinesFrom;
    private long _inputBytes;
    private int _chain = ReplyAllowance.NewChain();
    private int _readsAhead;
    private bool _waitsForAnswers;
    private bool _hasParsedCommand;

    /// <summary>A lengthy command has come. The reader stays off the loop for this input or transaction.</summary>
    private bool _avoidsLoop;

    private volatile bool _dropsInput;
    private PushQueue? _pushes;
    private long _roundsBegun;
    private volatile bool _hasEnded;
    private volatile bool _isPaused;
    private long _ticksAboveSoftLimit;

    /// <summary>The reader waits for the rest of a command, or for a password.</summary>
    private volatile bool _isInputDue;

    private volatile bool _waitsForTurn;
    private string? _evictedBecause;
    private int _reads;
    private int _readsAtTick;
    private int _flushesAtTick;
    private long _stalledTicks;
    private int _readsAtIdleTick;
    private long _idleTicks;
    private long _readAt = Environment.TickCount64;

    public RespConnection(RespServices services, ClientSession session, IDuplexPipe transport, WorkLoop? loop = null)
    {
        (_services, Session, _input) = (services, session, transport.Input);
        _commands = new CommandRouter(services, session);
        _lane = new ConnectionLane(services.Guard, loop);
        _ring = new RoundRing(_lane);
        Writer = new ConnectionWriter(this, services, _ring, _lane, transport.Output);
    }

    public ClientSession Session { get; }

    public ConnectionWriter Writer { get; }

    /// <summary>A command is not answered yet, and not because the client is slow to read. Any thread.</summary>
    public bool OwesReply => !_ring.IsEmpty && !Sink.IsFlushing;

    /// <summary>Any thread.</summary>
    public PushQueue Pushes =>
        Volatile.Read(ref _pushes) ?? Interlocked.CompareExchange(ref _pushes, new PushQueue(this, _lane, _services), null) ?? _pushes;

    /// <summary>Null until something is pushed. Any thread.</summary>
    public PushQueue? OpenedPushes => Volatile.Read(ref _pushes);

    /// <summary>The submitted rounds, and the one that the reader is filling.</summary>
    public long RoundsBegun => Volatile.Read(ref _roundsBegun);

    /// <summary>Null before the first command about subscriptions.</summary>
    public Subscriber? Subscriber { get; private set; }

    public bool IsSubscribed => Subscriber is { HasAny: true };

    public bool HasEnded => _hasEnded;

    /// <summary>By <see cref="Environment.TickCount64"/>. Any thread.</summary>
    public long LastInputAt => Volatile.Read(ref _readAt);

    /// <summary>The next command waits for the end of a pause.</summary>
    public bool IsPaused => _isPaused;

    /// <inheritdoc cref="ClientWaits.Blocked"/>
    public BlockedCall? Blocked => _commands.Waits.Blocked;

    /// <summary>It waits in a blocking command, or for the end of a pause. Any thread.</summary>
    public bool IsBlocked => IsPaused || Blocked is { IsWaiting: true };

    /// <summary>The reader can take no more, so it would miss a close, and the command would take an element for nobody.</summary>
    public bool WaitsUnwatched => Blocked is { IsWaiting: true } && _received.Length >= ReadAheadBytesMax;

    public string? EvictedBecause => Volatile.Read(ref _evictedBecause);

    /// <summary>Replies were dropped or the client is gone, so nothing is left to deliver.</summary>
    public bool IsAbandoned => Sink.IsClosed;

    /// <summary>The rest of its command is not read for lack of memory.</summary>
    public bool WaitsForTurn => _waitsForTurn;

    public bool HasUnreadOutput => Sink.IsFlushing;

    public bool HasTurn => _turn is not null && !_waitsForTurn;

    /// <summary>What has arrived, from the current command on. For the reader only.</summary>
    public ReadOnlySpan<byte> UnreadInput => _received.Unread;

    public long HeldBytes => _lane.HeldBytes;

    private ReplySink Sink => Writer.Sink;

    /// <summary>No round begins while those in the ring hold this much.</summary>
    private static long RingBytesMax => MemoryBudget.Scale(64L << 20);

    /// <summary>
    /// Many clients send a whole pipeline before they read a reply. While one does not read, this much of its input is buffered.
    /// Otherwise each side would wait for the other.
    /// </summary>
    private long ReadAheadBytesMax => Math.Min(RespLimits.CommandBytesMax, _services.Guard.Budget.Plan.CommandBytesMax);

    /// <summary>The flush that was waiting at the last tick still waits.</summary>
    private bool IsOutputStalled => Sink.IsFlushing && Sink.Flushes == Volatile.Read(ref _flushesAtTick);

    /// <summary>Any thread. Ends the connection without a message. Replies that are still owed are dropped.</summary>
    public void Close()
    {
        _dropsInput = true;
        _commands.Waits.EndWaits(WaitEnd.ClientGone);
        Sink.Close();
        CancelRead();
        _roomAvailable.Set();
    }

    /// <summary>
    /// Runs to the end of the input. Commands of a client that has closed its side, or is gone, are still executed up to a blocking one.
    /// </summary>
    /// <param name="stopping">The node stops: what was submitted is still answered.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var drain = stopping.UnsafeRegister(static state => ((RespConnection)state!).BeginStopping(), this);
        _services.Guard.Add(this);
        var lease = _services.Sessions.Spare.Take();
        (Session.Repeatable, Session.Connection) = (lease.Session, this);
        var writing = Writer.RunAsync();
        try
        {
            await ReadAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            _commands.Waits.EndWaits(WaitEnd.ClientGone);
            _received.Release();
            _services.Guard.Turns.End(ref _turn);
            _lane.Charge(-_inputBytes);
            Writer.EndInput();
            await AsyncSignal.AfterAsync(writing).ConfigureAwait(false);
            await writing.ConfigureAwait(false); // I2
            EndPushes();
            _services.Guard.Remove(this);
        }

        if (Writer.Failure is not null) throw new InvalidOperationException("a reply could not be written", Writer.Failure);
        if (!Writer.HasLooseEnds && Session.HasNeverTracked) _services.Sessions.Spare.Return(lease);
    }

    public void CancelRead()
    {
        _input.CancelPendingRead();
        WakeReader();
    }

    public void WakeReaderForRoom()
    {
        if (Interlocked.Exchange(ref _readsAhead, 0) == 1) CancelRead();
        _roomAvailable.Set();
    }

    public Subscriber SubscriberAt(Broker broker) => Subscriber ??= new Subscriber(broker, Session, _lane, _services);

    /// <summary>Counts memory that the node holds for this client. Any thread.</summary>
    public void Charge(long bytes) => _lane.Charge(bytes);

    /// <summary>Any thread. Closes the connection without a last reply, which could fall into the middle of a push.</summary>
    public void Drop(string reason)
    {
        Close();
        Evict(reason);
    }

    /// <summary>Stops all that causes pushes. No late command may be in flight.</summary>
    public void StopPushes()
    {
        Subscriber?.RemoveAll();
        TrackingCommands.Stop(_services, Session);
        if (Session.IsMonitor) _services.Monitors.Remove(Pushes);
        Session.IsMonitor = false;
    }

    /// <summary>Any thread.</summary>
    public void WakeReader() => _roomAvailable.Set();

    /// <summary>Once per tick. A client that reads its replies as they come is never above a limit.</summary>
    public bool ExceedsOutputLimit(ClientLimits limits)
    {
        var limit = IsSubscribed ? limits.SoftPushLimit : limits.ReplyBuffer;
        long bytes = !Sink.IsFlushing ? 0 : IsSubscribed ? Pushes.Bytes : HeldBytes - _inputBytes;
        _ticksAboveSoftLimit = limit.SoftBytes > 0 && bytes >= limit.SoftBytes ? _ticksAboveSoftLimit + 1 : 0;
        return (limit.HardBytes > 0 && bytes >= limit.HardBytes) || (_ticksAboveSoftLimit - 1) * ClientGuard.TickInterval >= limit.SoftTime;
    }

    /// <summary>Once per tick. Returns for how many ticks the node has waited for this client without progress.</summary>
    public long CountStall()
    {
        int reads = Volatile.Read(ref _reads), flushes = Sink.Flushes;
        bool isStalled = (_isInputDue || Sink.IsFlushing) && reads == _readsAtTick && flushes == _flushesAtTick;
        _readsAtTick = reads;
        Volatile.Write(ref _flushesAtTick, flushes);
        if (Sink.IsFlushing) _roomAvailable.Set(); // the reader may read ahead now
        WakeForPassingPushes();
        if (EvictedBecause is not null && isStalled) Close();
        return _stalledTicks = isStalled ? _stalledTicks + 1 : 0;
    }

    /// <summary>Once per tick. Returns for how many ticks the client has sent nothing and waited for nothing.</summary>
    public long CountIdle()
    {
        int reads = Volatile.Read(ref _reads);
        bool isIdle = reads == _readsAtIdleTick && _ring.IsEmpty && !Sink.IsFlushing;
        isIdle &= !IsSubscribed && !Session.IsMonitor && !_isPaused;
        _readsAtIdleTick = reads;
        return _idleTicks = isIdle ? _idleTicks + 1 : 0;
    }

    /// <summary>Any thread. A client that is owed no reply gets the reason. Otherwise its replies are dropped.</summary>
    public void Evict(string reason)
    {
        if (Interlocked.CompareExchange(ref _evictedBecause, reason, null) is not null) return;
        _services.Metrics.ClientEvicted();
        if (Sink.IsFlushing || !_ring.IsEmpty) Close();
        else CancelRead();
    }

    public ConnectionUsage Usage()
    {
        var open = _commands.Transaction is { IsOpen: true } transaction ? transaction : null;
        return new ConnectionUsage(
            IdleSeconds: (Environment.TickCount64 - _readAt) / 1000,
            Queued: open?.Count ?? -1,
            QueuedBytes: open?.HeldBytes ?? 0,
            InputBytes: Math.Max(0, _received.Length),
            InputCapacity: _received.Capacity,
            ArgumentBytes: _parser.HeldBytes,
            Rounds: Math.Max(0, _ring.Tail - _ring.Head),
            RoundBytes: Math.Max(0, _lane.HeldBytes - _inputBytes));
    }

    /// <summary>Parses one round and submits it; false if not even one command was complete.</summary>
    private bool TakeRound()
    {
        if (_ring.IsEmpty)
        {
            if (_dropsInput) return false;
            if (_lane.HasChainEnded) _chain = ReplyAllowance.NewChain();
            _lane.HasChainEnded = false;
            if (!Writer.IsUnconfirmed) _commands.Order.AllAnswered();
            _ring.ReuseLastRound();
        }

        var round = _ring.Next;
        round.Begin(Session.Protocol);
        _commands.Begin(round);
        var replies = Session.Replies;
        if (replies == ReplyMode.SkipNext) Session.Replies = ReplyMode.On;
        round.IsMuted = replies != ReplyMode.On;
        bool isPaused = false;
        int most = replies == ReplyMode.SkipNext || _services.Statistics.SlowLog.ThresholdMicros == 0 ? 1 : CommandsAtMost();
        long costMax = Writer.Window.Bytes;
        while (round.Commands < most && round.FilledBytes < RoundBytesMax && round.Cost < costMax && !round.Sealed && !Session.Closing
            && TryParse())
        {
            var arguments = new CommandArguments(_received.Unread, _parser.Arguments);
            if (_services.Pause.IsActive && arguments.Count > 0 && (isPaused = Pauses(arguments))) break;
            var spec = arguments.Count > 0 ? CommandTable.Find(arguments[0]) : null;
            if (spec is not null && _services.Sentinel is not null) spec = SentinelCommands.FormOf(spec, arguments);
            if (!_avoidsLoop && (_avoidsLoop = spec?.IsLengthy(arguments) == true)) break;
            if (arguments.Count > 0 && _commands.Order.MustWait(spec, arguments))
            {
                round.SealUntilAnswered();
                break;
            }

            if (arguments.Count > 0)
            {
                Volatile.Write(ref _roundsBegun, _ring.Tail + 1);
                _commands.Execute(spec, arguments);
            }

            _received.Consume(_parser.Consumed);
            _parser.Next();
            _hasParsedCommand = false;
        }

        _isPaused = isPaused;
        _commands.End();
        _waitsForAnswers = round.WaitsForAnswers;
        if (round.Commands == 0)
        {
            Session.Replies = replies;
            return _hasParsedCommand && !isPaused;
        }

        if (round.Blocks) _services.Guard.Turns.End(ref _turn);
        (round.Turn, _turn) = (_turn, null);
        round.CostInFlight = Writer.Window.Submit(round.Cost);
        round.Statistics.SampleWrites(_services);
        // Invalidations know a client that caches keys by its own session.
        bool isAlone = _ring.IsEmpty && _ring.Tail >= _combinesFrom && _received.Length == 0 && Session.HasNeverTracked;
        bool isNext = AreRoundsAnswered();
        _ring.AdvanceTail();
        _waitsForAnswers |= round.Submit(_commands.Backend?.Router, _services.Metrics, _chain, isAlone, isNext);
        return true;
    }

    private void EndPushes()
    {
        _hasEnded = true;
        StopPushes();
        Pushes.Close();
    }

    private void BeginStopping()
    {
        if (_commands.Waits.EndWaits(WaitEnd.NodeStops)) _dropsInput = true;
        CancelRead();
    }

    private async Task ReadAsync(CancellationToken stopping)
    {
        bool hasEnded = false;
        while (!Session.Closing && !_dropsInput && EvictedBecause is null)
        {
            // A node that stops finishes a short pipeline, but not the backlog of a bulk loader.
            if (stopping.IsCancellationRequested && (Sink.IsClosed || _received.Length > PipelineWindow.BytesAtStart)) return;
            if (_avoidsLoop) await WorkLoop.LeaveAsync();
            bool lacksRoom;
            lock (_ring.Submitting)
            {
                if (_received.Length > 0 && !_ring.IsEmpty) _combinesFrom = _ring.Tail + RoundsAfterOverlap;
                lacksRoom = _received.Length > 0 && !HasRoom();
                if (!lacksRoom && _received.Length > 0 && TakeRound()) continue;
            }

            _received.ReleaseIfEmpty();
            ChargeInput();
            if (HeldBytes >= InputTurns.CommandBytesMin && _services.Guard.IsOverrun)
            {
                // Readers can allocate faster than the thread pool gets to an eviction.
                _services.Guard.EvictLargest();
                if (EvictedBecause is not null) return;
            }

            if (_isPaused && stopping.IsCancellationRequested) return;
            if (_isPaused || (lacksRoom && (hasEnded || !TryReadAhead())))
            {
                await _roomAvailable.WaitAsync().ConfigureAwait(false);
                continue;
            }

            if (hasEnded || Session.Closing) return;
            _avoidsLoop &= _commands.Transaction is { IsOpen: true };
            _isInputDue = !lacksRoom && (_received.Length > 0 || !Session.IsKnown);
            if (_waitsForTurn = !lacksRoom && !HasMemoryForCommand())
            {
                if (stopping.IsCancellationRequested) return;
                await _roomAvailable.WaitAsync().ConfigureAwait(false);
                _isInputDue = false;
                _reads++; // The wait was no stall of the client.
                continue;
            }

            var result = await _input.ReadAsync(CancellationToken.None).ConfigureAwait(false);
            _isInputDue = false;
            _reads++;
            var buffer = result.Buffer;
            if (!buffer.IsEmpty) _readAt = Environment.TickCount64;
            await WorkLoop.SpendAsync(_received.Length + buffer.Length);
            _services.Metrics.Received(buffer.Length);
            _received.Append(buffer, _parser.BytesNeeded);
            _input.AdvanceTo(buffer.End);
            // On shutdown, commands already received still get replies.
            hasEnded = result.IsCompleted || stopping.IsCancellationRequested;
            if (result.IsCompleted && _commands.Waits.EndWaits(WaitEnd.ClientGone)) return;
        }
    }

    /// <summary>True if the reader may wait for input instead of room. The writer cancels that wait when there is room.</summary>
    private bool TryReadAhead()
    {
        if (!(IsOutputStalled || Blocked is not null) || !Session.IsKnown || _received.Length >= ReadAheadBytesMax) return false;
        Interlocked.Exchange(ref _readsAhead, 1);
        return !HasRoom();
    }

    /// <summary>Whether the rest of an incomplete command may be read. A declared length alone takes no turn.</summary>
    private bool HasMemoryForCommand()
    {
        long bytes = _parser.BytesNeeded + (long)_parser.Arguments.Length * RespLimits.KeyOverheadBytes;
        if (bytes < InputTurns.CommandBytesMin || _received.Length <= RespLimits.UnknownCommandBytesMax) return true;
        long most = _services.Guard.Budget.Plan.CommandBytesMax;
        if (bytes <= most) return _services.Guard.Turns.TryTake(ref _turn, bytes, _roomAvailable);
        Evict($"the node's memory allows commands of up to {most >> 20} MiB (cluster.memory-limit), and this one needs more: "
            + $"{_parser.BytesNeeded} bytes so far, and {RespLimits.KeyOverheadBytes} for each of {_parser.Arguments.Length} arguments");
        return false;
    }

    private void ChargeInput()
    {
        long bytes = _received.Capacity + _parser.HeldBytes + (_commands.Transaction?.HeldBytes ?? 0);
        _lane.Charge(bytes - _inputBytes);
        _inputBytes = bytes;
    }

    private bool HasRoom()
    {
        long outstanding = _ring.Tail - _ring.Head;
        if (outstanding == 0) return !(_waitsForAnswers && Writer.IsUnconfirmed);
        if (outstanding >= RoundRing.RoundsMax || _waitsForAnswers || _lane.HasChainEnded) return false; // I1, I3
        // Small rounds behind a waiting batch could each wait for a commit. What gathers in the socket meanwhile shares one.
        if (!Writer.Window.HasRoom || Session.Repeatable.HasWaiting) return false;
        return Writer.ReplyBytesEach <= RoundReplyBytesAim / RoundRing.RoundsMax && _lane.HeldBytes - _inputBytes < RingBytesMax;
    }

    private int CommandsAtMost() =>
        (int)Math.Clamp(RoundReplyBytesAim / Math.Max(Writer.ReplyBytesEach, 1), 1, RoundCommandsMax);

    /// <summary>A batch that ends a chain says so before its round is complete.</summary>
    private bool AreRoundsAnswered()
    {
        for (long at = _ring.Head; at < _ring.Tail; at++)
            if (!_ring[at].IsComplete) return false;
        return !_lane.HasChainEnded;
    }

    /// <summary>Returns false if the next command is incomplete or invalid. An invalid one closes the connection.</summary>
    private bool TryParse()
    {
        if (_hasParsedCommand) return true;
        var status = _parser.Parse(_received.Unread);
        if (status == ParseStatus.Command) return _hasParsedCommand = true;
        bool isTooLong = status == ParseStatus.Incomplete && !Session.IsKnown && _parser.BytesNeeded > RespLimits.UnknownCommandBytesMax;
        if (status == ParseStatus.Incomplete && !isTooLong) return false;
        _services.Metrics.ProtocolError();
        _commands.Fail("ERR " + (isTooLong ? "Protocol error: unauthenticated bulk length" : _parser.Error));
        Session.Closing = true;
        return false;
    }

    /// <summary>Once per tick. Nothing else wakes the writer for a push that came just before its command began to wait.</summary>
    private void WakeForPassingPushes()
    {
        if (IsBlocked && OpenedPushes is { Bytes: > 0 }) _lane.Completed.Set();
    }

    /// <summary>A client that has not authenticated is not held, so that it still times out.</summary>
    private bool Pauses(CommandArguments arguments) =>
        Session.IsKnown && _services.Pause.Holds(arguments, _commands.Transaction is { IsOpen: true } open ? open : null);
}
