using System.Collections.Immutable;
using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Simulation.Clients;

internal enum DatabaseAction : byte
{
    Set,
    Push,
    Flush,
    Swap,

    /// <summary>Of the list.</summary>
    Move,
    Get,
    Length,
    Count,
}

/// <summary>The model of a numbered database: the number in its string and the length of its list. 0 means absent.</summary>
internal readonly record struct DatabaseContent(long Text, long List);

/// <summary>A command on numbered databases, and its sequential specification.</summary>
internal sealed record DatabaseCommand(long Id, DatabaseAction Action, int Database, int Other)
{
    public static ReadOnlySpan<byte> TextKey => "t"u8;

    /// <summary>Makes a Set a transaction.</summary>
    public WatchToken? Watch { get; init; }

    public void AddTo(CommandBatch batch)
    {
        batch.Database = Database;
        if (Watch is { } token)
        {
            var inner = CommandBatch.Rent();
            (this with { Watch = null }).AddTo(inner);
            batch.Arguments.BeginTransaction(watches: 1, writes: true);
            batch.Arguments.AddWatch(TextKey, token);
            batch.Arguments.EndTransaction(inner);
            inner.Release();
            return;
        }

        _ = Action switch
        {
            DatabaseAction.Set => batch.Add(CommandKind.Set, TextKey, Encoding.ASCII.GetBytes($"{Id}")),
            DatabaseAction.Push => CollectionCodec.Call(batch, "RPUSH", "l", new string('e', 201)), // It gets a page.
            DatabaseAction.Flush => batch.Add(CommandKind.FlushAll, flags: CommandFlags.OneDatabase),
            DatabaseAction.Swap => CollectionCodec.Call(batch, "SWAPDB", $"{Database}", $"{Other}"),
            DatabaseAction.Move => CollectionCodec.Call(batch, "MOVE", "l", $"{Other}"),
            DatabaseAction.Get => batch.Add(CommandKind.Get, TextKey),
            DatabaseAction.Length => CollectionCodec.Call(batch, "LLEN", "l"),
            _ => batch.Add(CommandKind.Count),
        };
    }

    /// <summary>The number in a reply, or 0.</summary>
    public static long ResultOf(CommandBatch batch, int index) => batch.ReplyTo(index).Kind == ReplyKind.Integer
        ? batch.ReplyTo(index).Integer
        : StrictInteger.TryParse(batch.ReplyBytes(index).Trim(":\r\n"u8), out long number) ? number : 0;

    public (ImmutableArray<DatabaseContent> After, long Result) Apply(ImmutableArray<DatabaseContent> all)
    {
        var (own, other) = (all[Database], all[Other]);
        return Action switch
        {
            DatabaseAction.Set => (all.SetItem(Database, own with { Text = Id }), 0),
            DatabaseAction.Push => (all.SetItem(Database, own with { List = own.List + 1 }), own.List + 1),
            DatabaseAction.Flush => (all.SetItem(Database, default), 0),
            DatabaseAction.Swap => (all.SetItem(Database, other).SetItem(Other, own), 0),
            DatabaseAction.Move when own.List == 0 || other.List != 0 => (all, 0),
            DatabaseAction.Move => (all.SetItem(Database, own with { List = 0 }).SetItem(Other, other with { List = own.List }), 1),
            DatabaseAction.Get => (all, own.Text),
            DatabaseAction.Length => (all, own.List),
            _ => (all, Math.Sign(own.Text) + Math.Sign(own.List)),
        };
    }
}
