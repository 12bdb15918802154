namespace Cluster.Commands.Json;

/// <summary>The commands that read values of any type.</summary>
internal static class JsonReads
{
    public static void Get(ref CommandCall call)
    {
        var layout = default(JsonLayout);
        List<(int At, JsonPath Path)> paths = [];
        for (int i = 2; i < call.Count; i++)
        {
            bool hasValue = i + 1 < call.Count;
            if (hasValue && call.Is(i, "INDENT"u8)) layout = layout with { Indent = call[++i] };
            else if (hasValue && call.Is(i, "NEWLINE"u8)) layout = layout with { NewLine = call[++i] };
            else if (hasValue && call.Is(i, "SPACE"u8)) layout = layout with { Space = call[++i] };
            else if (call.Is(i, "NOESCAPE"u8)) continue;
            else if (JsonMatches.TryPath(ref call, i, out var path)) paths.Add((i, path));
            else return;
        }

        if (!call.TryOpen(1, KeyType.Json, out var collection)) return;
        if (collection.IsEmpty)
        {
            call.Reply.Nil();
            return;
        }

        if (paths.Count == 0) paths.Add((0, JsonPath.LegacyRoot));
        var text = call.Keys.RentBuffer();
        if (TryAppendAll(ref call, new StoredJson(call.Keys, collection), paths, text)) call.Reply.Bulk(layout.Apply(call.Keys, text.Span));
    }

    public static void GetMany(ref CommandCall call)
    {
        if (!JsonMatches.TryPath(ref call, call.Count - 1, out var path)) return;
        var text = call.Keys.RentBuffer();
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 1; i < call.Count - 1; i++) ReplyOrNil(ref call, i, path, text);
    }

    public static void GetOneOfMany(ref CommandCall call)
    {
        if (JsonMatches.TryPath(ref call, 2, out var path)) ReplyOrNil(ref call, 1, path, call.Keys.RentBuffer());
    }

    /// <summary>In RESP3 the reply lies in one more array.</summary>
    public static void Type(ref CommandCall call)
    {
        if (!JsonCommands.TryAtMost(ref call, 3) || !JsonMatches.TryPath(ref call, 2, out var path)) return;
        if (!call.TryOpen(1, KeyType.Json, out var collection)) return;
        var document = new StoredJson(call.Keys, collection);
        var matches = new JsonMatches(document, path, PathAt: 0, path.Select(document, document.Root));
        if (call.Reply.Protocol == 3) call.Reply.ArrayHeader(1);
        if (collection.IsEmpty || (path.IsLegacy && matches.Places.Count == 0)) call.Reply.Nil();
        else matches.ReplyEach(ref call, kind: null, static (ref reply, _, place) => reply.Bulk(JsonMatches.NameOf(place.Kind)));
    }

    public static void Length(ref CommandCall call, JsonKind kind) =>
        Describe(ref call, kind, static (ref reply, document, place) => reply.Integer(document.LengthOf(place)));

    public static void Names(ref CommandCall call) => Describe(ref call, JsonKind.Object, static (ref reply, document, place) =>
    {
        reply.ArrayHeader(document.LengthOf(place));
        foreach (var member in document.Children(place)) reply.Bulk(JsonText.Unescape(member.Name.Span));
    });

    public static void AsReplies(ref CommandCall call)
    {
        if (JsonCommands.TryAtMost(ref call, 3) && JsonMatches.TryFind(ref call, MissingKey.Nil, out var matches))
            matches.ReplyEach(ref call, kind: null, WriteNested);
    }

    public static void Debug(ref CommandCall call)
    {
        if (call.Is(1, "HELP"u8) && call.Count == 2) SubcommandTable.WriteHelp(ref call.Reply, "json.debug");
        else if (!call.Is(1, "MEMORY"u8) || call.Count is not (3 or 4))
            call.Fail("ERR unknown subcommand or wrong number of arguments. Try JSON.DEBUG HELP."u8);
        else if (!JsonMatches.TryPath(ref call, 3, out var path)) return;
        else if (!path.IsLegacy && !call.Keys.Find(call[2]).Exists) call.Reply.ArrayHeader(0);
        else if (JsonMatches.TryFind(ref call, MissingKey.Zero, out var matches, pathAt: 3, keyAt: 2))
        {
            matches.ReplyEach(ref call, kind: null, static (ref reply, document, place) =>
                reply.Integer(place.Parent is null ? document.Bytes : document.TextOf(place).Length));
        }
    }

    /// <summary>A key of another type counts as missing.</summary>
    private static void ReplyOrNil(ref CommandCall call, int keyAt, JsonPath path, ByteBuffer text)
    {
        text.Clear();
        bool isFound = call.Keys.Open(call[keyAt], KeyType.Json) is { IsEmpty: false } collection
            && TryAppend(new StoredJson(call.Keys, collection), path, path.IsLegacy, text);
        if (isFound) call.Reply.Bulk(text.Span);
        else call.Reply.Nil();
    }

    private static void Describe(ref CommandCall call, JsonKind kind, MatchReply reply)
    {
        if (!JsonCommands.TryAtMost(ref call, 3) || !JsonMatches.TryFind(ref call, MissingKey.NilIfLegacy, out var matches)) return;
        if (kind == JsonKind.Object && matches is { Path.IsLegacy: true, Places: [] }) call.Reply.Nil();
        else matches.ReplyEach(ref call, kind, reply);
    }

    /// <summary>Several paths give an object with a member for each. One `$` among them makes every value an array.</summary>
    private static bool TryAppendAll(ref CommandCall call, StoredJson document, List<(int At, JsonPath Path)> paths, ByteBuffer to)
    {
        bool isLegacy = paths.TrueForAll(static one => one.Path.IsLegacy);
        var named = paths.Count > 1 ? new HashSet<string>() : null;
        foreach (var (at, path) in paths)
        {
            if (named is not null)
            {
                if (!named.Add(JsonText.KeyOf(call[at]))) continue;
                to.Append(to.Length == 0 ? "{\""u8 : ",\""u8);
                to.AppendEscaped(call[at]);
                to.Append("\":"u8);
            }

            if (!TryAppend(document, path, isLegacy, to)) return call.Fail(JsonMatches.NoPath(call[at]));
        }

        if (named is not null) to.Append((byte)'}');
        return true;
    }

    /// <summary>Appends an array of all matches, or only the first. Returns false if that is missing.</summary>
    private static bool TryAppend(StoredJson document, JsonPath path, bool onlyFirst, ByteBuffer to)
    {
        var places = path.Select(document, document.Root);
        if (onlyFirst)
        {
            if (places.Count > 0) document.AppendText(places[0], to);
            return places.Count > 0;
        }

        to.Append((byte)'[');
        for (int i = 0; i < places.Count; i++)
        {
            if (i > 0) to.Append((byte)',');
            document.AppendText(places[i], to);
            ReplyBuffer.Admit(to.Length);
        }

        to.Append((byte)']');
        return true;
    }

    private static void WriteNested(ref RespOutput reply, StoredJson document, JsonPlace place)
    {
        var kind = place.Kind;
        if (kind == JsonKind.Null) reply.Nil();
        else if (kind == JsonKind.Boolean) reply.Simple(place.Stored.Span);
        else if (kind == JsonKind.String) reply.Bulk(JsonText.Unescape(document.TextOf(place).Span[1..^1]));
        else if (place.IsNumber) JsonScalars.ReplyNumber(ref reply, place.Stored.Span);
        else
        {
            reply.ArrayHeader(1 + document.LengthOf(place) * (kind == JsonKind.Object ? 2 : 1));
            reply.Simple(kind == JsonKind.Object ? "{"u8 : "["u8);
            foreach (var child in document.Children(place))
            {
                if (kind == JsonKind.Object) reply.Bulk(JsonText.Unescape(child.Name.Span));
                WriteNested(ref reply, document, child);
            }
        }
    }
}
