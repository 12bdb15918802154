using System.Diagnostics;

namespace Cluster.Bench.Compare.Load;

/// <summary>
/// Drives clients from one thread. A request costs one send, one receive and a share of a poll, and allocates nothing.
/// Under a fixed load, request n is due at n / rate. If no client is free then, it is sent later, but its wait counts from that moment.
/// A stalled server thus cannot hide the requests that it kept from being sent.
/// </summary>
internal sealed class ClientLoop((Client Client, int[] Keys)[] clients, Work work, double perSecond, TimeSpan duration, Task step)
{
    private readonly Queue<int> _free = new(Enumerable.Range(0, clients.Length));
    private readonly int[][] _keys = [.. clients.Select(_ => new int[work.Pipeline])];
    private readonly int[] _keyCounts = new int[clients.Length];
    private readonly TimeSpan[] _dueAt = new TimeSpan[clients.Length];
    private readonly Histogram _waits = new();
    private readonly Stopwatch _clock = new();
    private long _sent;
    private long _succeeded;
    private long _succeededInTime;

    /// <summary>When the next request is due; null after the last.</summary>
    private TimeSpan? Next
    {
        get
        {
            if (work.IsFill) return _sent < work.Keys ? _clock.Elapsed : null;
            var due = perSecond > 0 ? TimeSpan.FromSeconds(_sent / perSecond) : _clock.Elapsed;
            return due < duration || _sent == 0 || !step.IsCompleted ? due : null;
        }
    }

    /// <summary>A server gets twice the time of a fixed load to work it off, and a second more.</summary>
    private bool IsTooLate => perSecond > 0 && _clock.Elapsed > 2 * duration + TimeSpan.FromSeconds(1);

    /// <summary>
    /// The rate of such a load leaves out the wait for its last replies, when nothing is sent any more. Valkey takes up to a second to
    /// answer the last WAITAOF.
    /// </summary>
    private bool IsTimedAtFullSpeed => !work.IsFill && perSecond == 0 && duration > TimeSpan.Zero;

    public Sample Run()
    {
        using var poll = new Epoll(clients.Length);
        for (int i = 0; i < clients.Length; i++) poll.Add(clients[i].Client.Connection.Descriptor, i);
        _clock.Start();
        var heardAt = TimeSpan.Zero;
        while (SendDue() is var pause && (pause is not null || _free.Count < clients.Length))
        {
            int ready = poll.Wait(pause ?? Connection.Patience);
            for (int i = 0; i < ready; i++)
            {
                Receive(poll[i]);
                SendDue();
            }

            if (ready > 0) heardAt = _clock.Elapsed;
            if (_clock.Elapsed - heardAt >= Connection.Patience) throw new IOException("the server stopped replying");
        }

        var (elapsed, failed, isOverloaded) = (_clock.Elapsed, _sent - _succeeded, Next is not null);
        for (; Next is { } due; _sent += work.Pipeline) _waits.Add(elapsed - due);
        return new Sample(_succeeded, failed, elapsed, _waits)
        {
            PerSecond = IsTimedAtFullSpeed ? _succeededInTime / duration.TotalSeconds : _succeeded / elapsed.TotalSeconds,
            FirstError = clients.Select(entry => entry.Client.FirstError).FirstOrDefault(error => error is not null),
            IsOverloaded = isOverloaded,
        };
    }

    /// <summary>Returns the time until a free client must send, or null if only replies are awaited.</summary>
    private TimeSpan? SendDue()
    {
        while (_free.Count > 0 && !IsTooLate && Next is { } due)
        {
            if (due - _clock.Elapsed is { Ticks: > 0 } pause) return pause;
            int number = _free.Dequeue();
            var (client, own) = clients[number];
            var keys = _keys[number].AsSpan(0, work.IsFill ? (int)Math.Min(work.Pipeline, work.Keys - _sent) : work.Pipeline);
            for (int i = 0; i < keys.Length; i++)
                keys[i] = work.IsFill ? (int)_sent + i : own is [] ? Random.Shared.Next(work.Keys) : own[Random.Shared.Next(own.Length)];
            (_keyCounts[number], _dueAt[number]) = (keys.Length, due);
            _sent += keys.Length;
            client.Send(keys);
        }

        return null;
    }

    private void Receive(int number)
    {
        var client = clients[number].Client;
        client.Connection.Receive();
        if (client.TakeReplies(_keys[number].AsSpan(0, _keyCounts[number])) is not { } succeeded) return;
        var now = _clock.Elapsed;
        _succeeded += succeeded;
        if (now <= duration) _succeededInTime = _succeeded;
        _waits.Add(now - _dueAt[number]);
        _free.Enqueue(number);
    }
}
