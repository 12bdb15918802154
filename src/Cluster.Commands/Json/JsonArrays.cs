namespace Cluster.Commands.Json;

/// <summary>The commands on arrays. A negative index counts from the end.</summary>
internal static class JsonArrays
{
    public static void Append(ref CommandCall call) => Insert(ref call, index: null, firstValue: 3);

    public static void Insert(ref CommandCall call)
    {
        if (call.TryInteger(3, out long index)) Insert(ref call, index, firstValue: 4);
    }

    public static void Pop(ref CommandCall call)
    {
        long index = -1;
        if (!JsonCommands.TryAtMost(ref call, 4) || (call.Count > 3 && !call.TryInteger(3, out index))) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        matches.ChangeEach(ref call, JsonKind.Array, array =>
        {
            if (matches.Document.Element(array, Nearest(index, matches.Document.LengthOf(array))) is not { } element) return default;
            var text = matches.Document.TextOf(element);
            matches.Editor.Remove(element);
            return new MatchResult(Text: text);
        });
    }

    public static void Trim(ref CommandCall call)
    {
        if (!call.TryInteger(3, out long start) || !call.TryInteger(4, out long stop)) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        matches.ChangeEach(ref call, JsonKind.Array, array =>
        {
            long length = matches.Document.LengthOf(array), first = Nearest(start, length);
            long kept = length == 0 || start >= length ? 0 : Math.Max(0, Nearest(stop, length) - first + 1);
            if (kept > 0) matches.Editor.Trim(array, first, kept);
            else if (length > 0) matches.Editor.Set(array, JsonValue.NoElements);
            return new MatchResult(kept);
        });
    }

    /// <summary>The range excludes its stop, and the stop 0 is the end.</summary>
    public static void IndexOf(ref CommandCall call)
    {
        long start = 0, stop = 0;
        if (!JsonCommands.TryAtMost(ref call, 6) || !JsonMatches.TryValue(ref call, 3, out var wanted)) return;
        if ((call.Count > 4 && !call.TryInteger(4, out start)) || (call.Count > 5 && !call.TryInteger(5, out stop))) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        var kind = JsonText.KindOf(wanted.Text.Span);
        matches.ReplyEach(ref call, JsonKind.Array, (ref reply, document, array) =>
        {
            long length = document.LengthOf(array), first = Nearest(start, length), end = stop > 0 ? stop : Math.Max(0, length + stop);
            var found = document.Children(array, first, end - first)
                .FirstOrDefault(element => element.Kind == kind && JsonText.AreEqual(document.TextOf(element).Span, wanted.Text.Span));
            reply.Integer(found?.Index ?? -1);
        });
    }

    /// <summary>The nearest index that the array has; 0 if it is empty.</summary>
    private static long Nearest(long index, long length) => Math.Max(0, index < 0 ? length + index : Math.Min(index, length - 1));

    /// <param name="index">Null for the end.</param>
    private static void Insert(ref CommandCall call, long? index, int firstValue)
    {
        var values = new JsonValue[call.Count - firstValue];
        for (int i = 0; i < values.Length; i++)
            if (!JsonMatches.TryValue(ref call, firstValue + i, out values[i])) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        if (index is not null && matches.Places.Exists(LacksIndex))
        {
            call.Fail("ERR index out of bounds"u8);
            return;
        }

        matches.ChangeEach(ref call, JsonKind.Array, array =>
        {
            long length = matches.Document.LengthOf(array);
            matches.Editor.Insert(array, (index < 0 ? length + index : index) ?? length, values);
            return new MatchResult(length + values.Length);
        });

        bool LacksIndex(JsonPlace place) =>
            place.Kind == JsonKind.Array && matches.Document.LengthOf(place) is var length && (index > length || index < -length);
    }
}
