namespace Akka.Persistence.Replicated.Events;

/// <summary>
/// Sends the writes of one partition. Those that arrive while a command is in flight form the next one, which becomes one record.
/// The queue is bounded by the actors, because each has one write in flight.
/// </summary>
internal sealed class Appender(Store store, Partition partition)
{
    /// <summary>A shard evaluates that much in a few milliseconds. A larger write travels alone.</summary>
    public const int CommandBytes = 64 << 10;

    private readonly Queue<EventWrite> _waiting = new();
    private bool _isSending;

    /// <exception cref="StaleWriterException">Nothing of the write was stored.</exception>
    public Task AppendAsync(EventWrite write)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(write);
            if (_isSending) return write.Task;
            _isSending = true;
        }

        ThreadPool.UnsafeQueueUserWorkItem(static appender => _ = appender.SendAsync(), this, preferLocal: false);
        return write.Task;
    }

    private async Task SendAsync()
    {
        for (List<EventWrite> writes = []; Take(writes) is > 0 and var bytes; writes.Clear())
        {
            try
            {
                var request = new Request(bytes + 256).Add("JOURNAL.APPEND").Add(partition.Key).Add(store.Time);
                foreach (var write in writes)
                {
                    request.Add(write.Id);
                    if (write.MustFollow) request.Add("NEXT");
                    request.Add(write.Count).Add(write.Events);
                }

                var reply = await partition.CallAsync(request);
                store.Observe(reply[^1].Number);
                foreach (var stale in reply.Items![..^1].Select(index => writes[(int)index.Number]))
                    stale.SetException(new StaleWriterException(stale.Id, stale.First));
                foreach (var write in writes) write.TrySetResult();
            }
            catch (Exception failure)
            {
                // Those that have waited through an outage do not each sit out another timeout.
                lock (_waiting)
                    while (failure is not RefusedException && _waiting.TryDequeue(out var write)) writes.Add(write);
                foreach (var write in writes) write.TrySetException(failure);
            }
        }
    }

    private int Take(List<EventWrite> writes)
    {
        lock (_waiting)
        {
            int bytes = 0;
            while (_waiting.TryPeek(out var next) && (bytes == 0 || bytes + next.Events.Length <= CommandBytes))
            {
                writes.Add(_waiting.Dequeue());
                bytes += next.Events.Length + next.Id.Length + 26;
            }

            _isSending = bytes > 0;
            return bytes;
        }
    }
}
