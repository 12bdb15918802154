using System.Text;
using Cluster.Commands.Dump;
using Cluster.Commands.Journals;
using Cluster.Commands.Requests;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;
using ClusterConnections;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Import;

/// <summary>
/// The shard's side of `cluster import` and `cluster export` (docs/design/import.md). The key of an IMPORT command only selects the shard.
/// Invariants:
///   I1 a batch takes effect in one record with its cell's new number and note, or not at all;
///   I2 it does so only with the newest token and only if the cell has the number that the batch expects;
///   I3 no move takes a shard that is pinned. A move leaves token and cells behind, and so fences an importer that has not pinned yet.
/// </summary>
internal static class ImportCommands
{
    /// <summary>The cells before it are the record's, and that of the work on whole databases. Those add no keys.</summary>
    public const int FirstLane = 2;

    public const int SealCell = CellsMax - 1;

    private const int CellsMax = HashSlot.Count + 2;

    private const int FirstStep = 7, NoteBytesMax = 4096, ReleasedFieldsMax = 1024;
    private const string Evicts = "FENCED the cluster could evict imported keys: set maxmemory-policy to noeviction on every node "
        + "until the import has ended";

    private const byte Version = 1;
    private const CommandTraits Alone = Admin | NoMulti | NoScript;

    /// <summary>A shard deletes this cell before it evicts a key.</summary>
    public static readonly PageKey Seal = new(Owner, SealCell);

    /// <summary>The system key that a shard has while an import is unfinished.</summary>
    public static readonly byte[] Pin = [.. SystemKeys.Prefix, .. "import"u8];

    public static readonly DataCommand[] All =
    [
        new("import.claim", 3, Write | Removes | Alone, OneKey, "key token", "Makes a shard refuse all earlier importers.", Claim),
        new("import.pin", 4, Write | Removes | Alone, OneKey, "key token pinned", "Forbids or allows resharding of a shard.", SetPin),
        new("import.state", 3, ReadOnly | Alone, OneKey, "key cell", "Returns how far an import has come in a shard.", State),
        new("import.apply", -FirstStep, Write | Alone, OneKey, "key token cell previous number note [step ...]",
            "Runs a batch of an import exactly once.", Apply),
        new("dump.part", 4, ReadOnly, OneKey, "key cursor bytes", "Returns a part of a key's value in the format of Redis.", DumpPart),
    ];

    public static PageKey Token => new(Owner, CellsMax);

    private static PageOwner Owner => new(0, 7);

    /// <summary>Whether the key is the token or a cell.</summary>
    public static bool IsPage(ReadOnlySpan<byte> key) => PageKey.Is(key) && key.StartsWith(Seal.Span[..^sizeof(uint)]);

    private static void Claim(ref CommandCall call)
    {
        var mark = call.Keys.RentBuffer();
        if (call.Keys.Staged.TryRead(MoveMark.Key, mark) && MoveMark.Read(mark.Span).Phase == MovePhase.Moving)
        {
            call.Fail("ERR the cluster is resharding: import when that has ended"u8);
            return;
        }

        call.Keys.Staged.Put(Token.Span, call[2]);
        call.Reply.Ok();
    }

    /// <summary>It is a command of its own, because no record holds both a page and a system key.</summary>
    private static void SetPin(ref CommandCall call)
    {
        bool pins = call.Number(3, most: 1) == 1;
        if (!TryToken(ref call)) return;
        if (pins) call.Keys.Staged.Put(Pin, []);
        else if (call.Keys.Staged.TryRead(Pin, call.Keys.RentBuffer())) call.Keys.Staged.Delete(Pin);
        call.Reply.Ok();
    }

    private static bool TryToken(ref CommandCall call)
    {
        var token = call.Keys.RentBuffer();
        return !call.Keys.Staged.TryRead(Token.Span, token) ? call.Fail("FENCED the cluster was flushed or resharded during the import"u8)
            : call[2].SequenceEqual(token.Span) || call.Fail("FENCED another import has taken over"u8);
    }

    /// <summary>Replies with the shard and its keys, and the cell's number and note.</summary>
    private static void State(ref CommandCall call)
    {
        var note = ReadCell(call.Keys, CellAt(ref call, 2), out long number, out _);
        call.Reply.ArrayHeader(3);
        var (whole, spread, first, last) = call.Keys.Staged.Range;
        call.Reply.ArrayHeader(5);
        foreach (int field in (ReadOnlySpan<int>)[call.Keys.Staged.Shard, whole, spread, first, last]) call.Reply.Integer(field);
        call.Reply.Integer(number);
        call.Reply.Bulk(note);
    }

    private static void Apply(ref CommandCall call)
    {
        var (keys, cell) = (call.Keys, CellAt(ref call, 3));
        long previous = call.Number(4, most: long.MaxValue - 1), number = call.Number(5, least: previous + 1);
        ReadCell(keys, cell, out long last, out long counted);
        if (!TryToken(ref call)) return;
        if (number == last) call.Reply.Integer(counted);
        else if (previous != last) call.Fail($"FENCED the shard has come to {last}, not to {previous}");
        else if (keys.MayEvict && call.Number(3) >= FirstLane) call.Fail(Evicts);
        else if (call[6].Length > NoteBytesMax) call.Fail($"ERR a note has at most {NoteBytesMax} bytes");
        else
        {
            counted = RunSteps(keys, call.Arguments.From(FirstStep));
            var value = keys.RentBuffer();
            value.Append(Version);
            value.AppendVarint(number);
            value.AppendVarint(counted);
            value.Append(call[6]);
            keys.Staged.Put(cell.Span, value.Span);
            call.Reply.Integer(counted);
        }
    }

    private static PageKey CellAt(ref CommandCall call, int index) => new(Owner, (uint)call.Number(index, most: CellsMax - 1));

    private static ReadOnlySpan<byte> ReadCell(Keyspace keys, PageKey cell, out long number, out long counted)
    {
        var value = keys.RentBuffer();
        if (!keys.Staged.TryRead(cell.Span, value)) value.Assign([Version, 0, 0]);
        if (value.Span[0] != Version) throw new InvalidDataException($"an import's cell has the unknown version {value.Span[0]}");
        int at = 1;
        (number, counted) = (Varint.Read(value.Span, ref at), Varint.Read(value.Span, ref at));
        return value.Span[at..];
    }

    /// <summary>Each command has succeeded at the source. An error shows that the two differ, and so drops the whole batch.</summary>
    private static long RunSteps(Keyspace keys, CommandArguments rest)
    {
        var (reply, database, isFull) = (new ReplyBuffer(keys), keys.Staged.Database, keys.RefusesData);
        int counted = 0, fieldsLeft = ReleasedFieldsMax;
        try
        {
            while (rest.Count > 0)
            {
                var step = ImportStep.Read(rest[0]);
                if (step.Arguments < (step.Has(StepOptions.Publishes) ? 3 : 2) || step.Arguments >= rest.Count)
                    throw new CommandLimitException("ERR a step is malformed");
                if (step.Database >= keys.Staged.DatabaseCount) throw new CommandLimitException("ERR DB index is out of range");
                var arguments = rest.From(1).Take(step.Arguments);
                rest = rest.From(1 + step.Arguments);
                (keys.Staged.Database, keys.HoldsExpiry, keys.RefusesData) = (step.Database, step.Has(StepOptions.HoldsExpiry), isFull);
                if (!TryRun(keys, step, arguments, reply, ref fieldsLeft)) counted++;
            }

            return counted;
        }
        finally
        {
            (keys.Staged.Database, keys.HoldsExpiry) = (database, false);
        }
    }

    private static bool TryRun(Keyspace keys, ImportStep step, CommandArguments arguments, ReplyBuffer reply, ref int fieldsLeft)
    {
        if (DataCommands.Find(arguments[0]) is not { IsWrite: true } command || !command.Accepts(arguments.Count)
            || (command.HasAny(NoScript) && command.Name != "eval") || (step.Has(StepOptions.Releases) && command.Name != "persist"))
        {
            throw Failed(arguments, "this command is not supported"u8);
        }

        if (!keys.Commands.Allows(command, arguments)) throw Failed(arguments, "the user has no permission for it"u8);
        if (step.Has(StepOptions.Releases) && keys.Staged.Owns(arguments[1])) return TryRelease(keys, arguments[1], ref fieldsLeft);
        if (step.Has(StepOptions.KeepsExisting) && keys.Find(arguments[step.Has(StepOptions.Publishes) ? 2 : 1]).Exists) return false;
        if (step.Has(StepOptions.Publishes) && !keys.Find(arguments[1]).Exists) return true;
        reply.Clear();
        try
        {
            keys.Commands.Run(command, arguments, protocol: 2, reply);
        }
        catch (CommandLimitException e) when (e.NeedsAnotherShard)
        {
            throw Failed(arguments, Encoding.UTF8.GetBytes(e.Message));
        }

        return reply.Span[0] == '-' ? throw Failed(arguments, reply.Span[1..^2]) : true;
    }

    private static CommandLimitException Failed(CommandArguments command, ReadOnlySpan<byte> cause) =>
        new(FixedWording.InImportStep(command.Text(0), command.Text(1), Encoding.UTF8.GetString(cause)));

    private static bool TryRelease(Keyspace keys, ReadOnlySpan<byte> key, ref int fieldsLeft)
    {
        var stored = keys.Find(key);
        if (keys.ExpiryOf(key, stored) is var at && HeldExpiry.Is(at)) KeyRequests.SetExpiry(keys, key, stored, HeldExpiry.Release(at));
        keys.EndCommand();
        if (!KeyTags.HasFieldExpiry(stored.Tag)) return true;
        var (expiries, field) = (keys.Open(key, KeyType.Hash)!.Expiries, keys.RentBuffer());
        for (; HeldExpiry.Is(at = expiries.FirstFrom(HeldExpiry.First, field)) && fieldsLeft > 0; fieldsLeft--)
            expiries.Set(field.Span, HeldExpiry.Release(at));
        keys.EndCommand();
        return !HeldExpiry.Is(at);
    }

    /// <summary>Replies with the next cursor, the key's version, its expiry time and the payload. Parts of one version add up.</summary>
    private static void DumpPart(ref CommandCall call)
    {
        var (keys, stored) = (call.Keys, call.Keys.Find(call[1]));
        long cursor = call.Number(2), bytes = call.Number(3, most: DumpInput.StringBytesMax);
        if (!stored.Exists)
        {
            call.Reply.NilArray();
            return;
        }

        var payload = DumpWriter.WritePart(keys, call[1], ref cursor, bytes);
        // Fields expire without a write.
        long fields = KeyTags.HasFieldExpiry(stored.Tag) ? keys.Open(call[1], KeyType.Hash)!.Table.Count : 0;
        call.Reply.ArrayHeader(4);
        call.Reply.Integer(cursor);
        call.Reply.Integer(stored.Version ^ long.RotateLeft(fields, 44));
        call.Reply.Integer(DumpFormat.MillisOf(keys, keys.ExpiryOf(call[1], stored)));
        call.Reply.Bulk(payload);
    }
}
