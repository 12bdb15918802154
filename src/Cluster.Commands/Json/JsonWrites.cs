using Cluster.Storage.Levels;

namespace Cluster.Commands.Json;

/// <summary>The commands that set or remove values of any type.</summary>
internal static class JsonWrites
{
    /// <summary>An option of JSON.DEL in the steps of an import, for a source that keeps an emptied document.</summary>
    public const string KeepsKey = "KEEPKEY";

    private enum Mode
    {
        Set,
        IfAbsent,
        IfPresent,
        Merge,
    }

    /// <summary>Every way to create a document asks this first, because an older node would take its key for a hash.</summary>
    public static bool TryAdmit(ref CommandCall call) =>
        call.Keys.Allows(Feature.JsonDocuments) || call.Fail($"ERR JSON needs {Features.Lacking(Feature.JsonDocuments)}");

    public static void Set(ref CommandCall call)
    {
        var mode = Mode.Set;
        for (int i = 4; i < call.Count; i++)
        {
            if (call.Is(i, "NX"u8) && mode == Mode.Set) mode = Mode.IfAbsent;
            else if (call.Is(i, "XX"u8) && mode == Mode.Set) mode = Mode.IfPresent;
            else if (call.Is(i, "FPHA"u8) && i + 1 < call.Count && IsFloatType(call.Arguments, i + 1)) i++;
            else
            {
                call.FailSyntax();
                return;
            }
        }

        WriteOne(ref call, mode, "json.set"u8);
    }

    public static void Merge(ref CommandCall call) => WriteOne(ref call, Mode.Merge, "json.merge"u8);

    /// <summary>It checks all its arguments and keys first. A path that then names no place drops all its writes.</summary>
    public static void SetMany(ref CommandCall call)
    {
        if (call.Count % 3 != 1)
        {
            call.FailArity();
            return;
        }

        var writes = new (JsonPath Path, JsonValue Value)[call.Count / 3];
        HashSet<string> created = [];
        for (int i = 0; i < writes.Length; i++)
        {
            int at = 1 + 3 * i;
            if (!TryParse(ref call, at, out writes[i].Path, out writes[i].Value, out bool exists)) return;
            if (exists) continue;
            if (writes[i].Path.IsRoot) created.Add(JsonText.KeyOf(call[at]));
            if (!TryCreatable(ref call, created.Contains(JsonText.KeyOf(call[at])))) return;
        }

        for (int i = 0; i < writes.Length; i++)
        {
            var key = call[1 + 3 * i];
            if (writes[i].Path.IsRoot) Replace(call.Keys, key, writes[i].Value);
            else if (!TryWriteWithin(call.Keys, key, writes[i].Path, writes[i].Value, Mode.Set, out string? error))
                throw new CommandLimitException(error ?? JsonMatches.NoPath(call[2 + 3 * i]));
            call.Keys.Notify(KeyEvent.Module, "json.mset"u8, key);
        }

        call.Reply.Ok();
    }

    /// <summary>If it leaves the root empty, it deletes the key.</summary>
    public static void Delete(ref CommandCall call)
    {
        bool keepsKey = call.Keys.HoldsExpiry && call.Count == 4 && call.Arguments.Text(3) == KeepsKey;
        if (!JsonCommands.TryAtMost(ref call, keepsKey ? 4 : 3) || !JsonMatches.TryFind(ref call, MissingKey.Zero, out var matches)) return;
        var places = matches.Outermost();
        int inRoot = places.Count(static place => place.Depth == 1);
        bool empties = inRoot > 0 && inRoot == matches.Document.LengthOf(matches.Document.Root);
        if (matches.Path.IsRoot || (empties && !keepsKey)) call.Keys.Delete(call[1]);
        else foreach (var place in places) matches.Editor.Remove(matches.Document.Refresh(place)!);
        if (places.Count > 0) call.Keys.Notify(KeyEvent.Module, "json.del"u8, call[1]);
        call.Reply.Integer(places.Count);
    }

    public static void Clear(ref CommandCall call)
    {
        if (!JsonCommands.TryAtMost(ref call, 3) || !JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        int cleared = 0;
        foreach (var match in matches.Outermost())
        {
            var place = matches.Document.Refresh(match)!;
            bool hasContent = place.IsNumber
                ? JsonNumber.Parse(place.Stored.Span).Real != 0
                : place.Kind >= JsonKind.Array && matches.Document.LengthOf(place) > 0;
            if (!hasContent) continue;
            var empty = place.IsNumber ? JsonValue.Zero : place.Kind == JsonKind.Array ? JsonValue.NoElements : JsonValue.NoMembers;
            matches.Editor.Set(place, empty);
            cleared++;
        }

        matches.Notify(ref call);
        call.Reply.Integer(cleared);
    }

    /// <summary>The option lets a server round arrays of numbers to save memory. Here they keep their digits.</summary>
    private static bool IsFloatType(CommandArguments arguments, int at) =>
        arguments.Is(at, "FP16"u8) || arguments.Is(at, "BF16"u8) || arguments.Is(at, "FP32"u8) || arguments.Is(at, "FP64"u8);

    private static bool TryParse(ref CommandCall call, int keyAt, out JsonPath path, out JsonValue value, out bool exists)
    {
        var stored = call.Keys.Find(call[keyAt]);
        exists = stored.Exists;
        value = default;
        return JsonMatches.TryPath(ref call, keyAt + 1, out path) && JsonMatches.TryValue(ref call, keyAt + 2, out value)
            && (!exists || stored.Type == KeyType.Json || call.Fail(CommandCall.WrongType));
    }

    private static bool TryCreatable(ref CommandCall call, bool hasRoot) =>
        TryAdmit(ref call) && (hasRoot || call.Fail("ERR new objects must be created at the root"u8));

    private static void WriteOne(ref CommandCall call, Mode mode, ReadOnlySpan<byte> eventName)
    {
        if (!TryParse(ref call, 1, out var path, out var value, out bool exists)) return;
        if (exists ? mode == Mode.IfAbsent && path.IsRoot : mode == Mode.IfPresent)
        {
            call.Reply.Nil();
            return;
        }

        if (!exists && !TryCreatable(ref call, path.IsRoot)) return;
        if (!exists || (path.IsRoot && mode != Mode.Merge)) Replace(call.Keys, call[1], value);
        else if (!TryWriteWithin(call.Keys, call[1], path, value, mode, out string? error))
        {
            if (error is null) call.Reply.Nil();
            else call.Fail(error);
            return;
        }

        call.Keys.Notify(KeyEvent.Module, eventName, call[1]);
        call.Reply.Ok();
    }

    /// <summary>It keeps the key's expiry time, and reads nothing of the old document.</summary>
    private static void Replace(Keyspace keys, ReadOnlySpan<byte> key, JsonValue value)
    {
        var collection = keys.Create(KeyType.Json);
        StoredJson.Fill(keys, collection, value.Text);
        keys.Overwrite(key, collection);
    }

    /// <summary>Writes the matches. Without any, a path of single names and indexes may add its last name to an object.</summary>
    private static bool TryWriteWithin(Keyspace keys, ReadOnlySpan<byte> key, JsonPath path, JsonValue value, Mode mode, out string? error)
    {
        error = null;
        var document = new StoredJson(keys, keys.Open(key, KeyType.Json)!);
        var matches = new JsonMatches(document, path, PathAt: 0, path.Select(document, document.Root));
        if (matches.Places.Count > 0)
        {
            if (mode == Mode.IfAbsent) return false;
            foreach (var place in matches.Outermost())
            {
                if (mode == Mode.Merge) matches.Editor.Merge(document.Refresh(place)!, value);
                else matches.Editor.Set(document.Refresh(place)!, value);
            }

            return true;
        }

        if (mode == Mode.IfPresent) return false;
        if (!path.IsStatic || path.Last is not Selector.Name name)
        {
            error = path.IsStatic
                ? "ERR array index out of range"
                : "ERR wrong static path: only a path of single names and indexes can add a member";
            return false;
        }

        if (path.Select(document, document.Root, withoutLast: 1) is not [{ Kind: JsonKind.Object } parent]) return false;
        matches.Editor.AddMember(parent, name.Text, value);
        return true;
    }
}
