namespace Cluster.Commands.Json;

/// <summary>What a command replies to a missing key.</summary>
internal enum MissingKey
{
    Error,

    /// <summary>Nil for a legacy path, and otherwise the error.</summary>
    NilIfLegacy,

    Nil,
    Zero,
}

/// <summary>What a change of one match returns: a number, a text, or neither for nil.</summary>
internal readonly record struct MatchResult(long? Number = null, ReadOnlyMemory<byte>? Text = null)
{
    public void WriteTo(ref RespOutput reply)
    {
        if (Number is { } number) reply.Integer(number);
        else if (Text is { } text) reply.Bulk(text.Span);
        else reply.Nil();
    }
}

/// <summary>Writes the reply for one match.</summary>
internal delegate void MatchReply(ref RespOutput reply, StoredJson document, JsonPlace place);

/// <summary>
/// The values that the path of a command matches in the document of its key. A path with `$` gets a reply for each, which is nil for
/// one of another type. A legacy path gets that of the first match of a read, or of the last match that a write has changed.
/// </summary>
/// <param name="PathAt">The path's argument; 0 if the command has none.</param>
internal readonly record struct JsonMatches(StoredJson Document, JsonPath Path, int PathAt, List<JsonPlace> Places)
{
    public const string NoKey = "ERR could not perform this operation on a key that doesn't exist";

    public JsonEditor Editor => new(Document);

    /// <param name="at">The argument. Without it the path is the root.</param>
    public static bool TryPath(ref CommandCall call, int at, out JsonPath path)
    {
        path = JsonPath.LegacyRoot;
        if (at == 0 || at >= call.Count) return true;
        call.Keys.Spend(call[at].Length / 4);
        return PathParser.Parse(call[at], out path) is not { } error || call.Fail(error);
    }

    public static bool TryValue(ref CommandCall call, int at, out JsonValue value) =>
        JsonParser.Parse(call.Keys, call[at], out value) is not { } error || call.Fail(error);

    /// <summary>Returns false if it has written the reply.</summary>
    public static bool TryFind(ref CommandCall call, MissingKey missing, out JsonMatches matches, int pathAt = 2, int keyAt = 1)
    {
        matches = default;
        if (!TryPath(ref call, pathAt, out var path) || !call.TryOpen(keyAt, KeyType.Json, out var collection)) return false;
        if (collection.IsEmpty)
        {
            if (missing == MissingKey.Zero) call.Reply.Integer(0);
            else if (missing == MissingKey.Nil || (missing == MissingKey.NilIfLegacy && path.IsLegacy)) call.Reply.Nil();
            else call.Fail(NoKey);
            return false;
        }

        var document = new StoredJson(call.Keys, collection);
        matches = new JsonMatches(document, path, pathAt < call.Count ? pathAt : 0, path.Select(document, document.Root));
        return true;
    }

    public static string NoPath(ReadOnlySpan<byte> path) => $"ERR Path {PathParser.Quote(path)} does not exist";

    public static string NameOf(JsonKind kind) => kind.ToString().ToLowerInvariant();

    /// <param name="kind">Null for any.</param>
    public void ReplyEach(ref CommandCall call, JsonKind? kind, MatchReply reply)
    {
        if (!Path.IsLegacy)
        {
            call.Reply.ArrayHeader(Places.Count);
            foreach (var place in Places)
            {
                if (kind is null || place.Kind == kind) reply(ref call.Reply, Document, place);
                else call.Reply.Nil();
            }
        }
        else if (Places is not [var first, ..]) call.Fail(NoPath(call[PathAt]));
        else if (kind is null || first.Kind == kind) reply(ref call.Reply, Document, first);
        else call.Fail($"WRONGTYPE wrong type of path value - expected {NameOf(kind.Value)} but found {NameOf(first.Kind)}");
    }

    /// <summary>
    /// Changes the matches that pass the test, and returns their results; null for the others. Inner values go first, so no change moves
    /// a match that is still to come.
    /// </summary>
    public MatchResult?[] Change(Predicate<JsonPlace> fits, Func<JsonPlace, MatchResult> change)
    {
        var (places, results) = (Places, new MatchResult?[Places.Count]);
        var order = Enumerable.Range(0, places.Count);
        foreach (int index in places.Count > 1 ? order.OrderByDescending(index => places[index].Depth) : order)
            if (Document.Refresh(places[index]) is { } place && fits(place)) results[index] = change(place);
        return results;
    }

    /// <summary>Like <see cref="Change"/>, with the notification and the reply.</summary>
    public void ChangeEach(ref CommandCall call, JsonKind kind, Func<JsonPlace, MatchResult> change)
    {
        var results = Change(place => place.Kind == kind, change);
        Notify(ref call);
        if (!Path.IsLegacy)
        {
            call.Reply.ArrayHeader(results.Length);
            foreach (var result in results) result.GetValueOrDefault().WriteTo(ref call.Reply);
        }
        else if (Array.FindLast(results, static result => result is not null) is { } last) last.WriteTo(ref call.Reply);
        else FailWithout(ref call, kind);
    }

    public void FailWithout(ref CommandCall call, JsonKind kind) =>
        call.Fail($"{NoPath(PathAt == 0 ? "."u8 : call[PathAt])} or not {(kind == JsonKind.Array ? "an" : "a")} {NameOf(kind)}");

    /// <summary>The event has the name of the command.</summary>
    public void Notify(ref CommandCall call)
    {
        if (Document.Version > 0) call.Keys.Notify(KeyEvent.Module, DataCommands.Find(call[0])!.NameBytes, call[1]);
    }

    /// <summary>Each match once, without those within another. In this order, removing one moves none of the later ones.</summary>
    public List<JsonPlace> Outermost()
    {
        if (Places.Count < 2) return Places;
        var (keys, text) = (Document.Keys, new ByteBuffer());
        HashSet<string> taken = [];
        List<JsonPlace> outermost = [];
        foreach (var place in Places.OrderBy(static place => place.Depth))
        {
            var around = place.Parent;
            while (around is not null && !taken.Contains(PathOf(around))) around = around.Parent;
            if (around is not null || !taken.Add(PathOf(place))) continue;
            keys.NoteEntry(sizeof(char) * (long)text.Length);
            outermost.Add(place);
        }

        return [.. outermost.OrderByDescending(static place => (place.Depth, place.Index))];

        string PathOf(JsonPlace place)
        {
            text.Clear();
            place.AppendPath(text);
            keys.Spend(1 + place.Depth + text.Length / 64);
            return JsonText.KeyOf(text.Span);
        }
    }
}
