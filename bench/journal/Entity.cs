using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace JournalBench;

/// <summary>Persists until that time, at least once, and replies with the number of its events.</summary>
internal sealed record Work(long Until, string Tag = "load", int Events = 1);

/// <summary>Its events are 100 bytes that need no serializer, with one tag. They begin with the time of their persist.</summary>
internal sealed class Entity : ReceivePersistentActor
{
    private long _events;

    public Entity(string id)
    {
        PersistenceId = id;
        Recover<byte[]>(_ => _events++);
        Command<string>(_ => Sender.Tell(_events));
        Command<Work>(work =>
        {
            byte[] bytes = new byte[100];
            Random.Shared.NextBytes(bytes);
            BitConverter.TryWriteBytes(bytes, Stopwatch.GetTimestamp());
            long last = _events + work.Events;
            PersistAll(Enumerable.Repeat(new Tagged(bytes, [work.Tag]), work.Events), _ =>
            {
                if (++_events < last) return;
                if (Stopwatch.GetTimestamp() < work.Until) Self.Forward(work);
                else Sender.Tell(_events);
            });
        });
    }

    public override string PersistenceId { get; }
}
