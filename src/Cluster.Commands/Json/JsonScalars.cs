namespace Cluster.Commands.Json;

/// <summary>The commands that change booleans, numbers and strings.</summary>
internal static class JsonScalars
{
    private const string NotFinite = "ERR result is not a number";

    public static void Toggle(ref CommandCall call)
    {
        if (!JsonCommands.TryAtMost(ref call, 3) || !JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        matches.ChangeEach(ref call, JsonKind.Boolean, place =>
        {
            bool isTrue = place.Stored.Span[0] == 'f';
            var value = isTrue ? JsonValue.True : JsonValue.False;
            matches.Editor.Set(place, value);
            return matches.Path.IsLegacy ? new MatchResult(Text: value.Text) : new MatchResult(isTrue ? 1 : 0);
        });
    }

    public static void Append(ref CommandCall call)
    {
        if (!JsonCommands.TryAtMost(ref call, 4) || !JsonMatches.TryValue(ref call, call.Count - 1, out var added)) return;
        if (!TryKind(ref call, added, JsonKind.String)) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches, pathAt: call.Count == 4 ? 2 : 0)) return;
        matches.ChangeEach(ref call, JsonKind.String, place =>
        {
            matches.Editor.AppendToString(place, added.Text.Span);
            return new MatchResult(matches.Document.LengthOf(matches.Document.Refresh(place)!));
        });
    }

    public static void Compute(ref CommandCall call, Func<JsonNumber, JsonNumber, JsonNumber> operation)
    {
        if (!JsonMatches.TryValue(ref call, 3, out var given) || !TryKind(ref call, given, JsonKind.Number)) return;
        if (!JsonMatches.TryFind(ref call, MissingKey.Error, out var matches)) return;
        var operand = JsonNumber.Parse(given.Text.Span);
        if (matches.Places.Exists(place => place.IsNumber && !double.IsFinite(ResultFor(place).Real)))
        {
            call.Fail(NotFinite);
            return;
        }

        var results = matches.Change(static place => place.IsNumber, place =>
        {
            // A path may match one number twice.
            var result = ResultFor(place);
            if (!double.IsFinite(result.Real)) throw new CommandLimitException(NotFinite);
            var text = new ByteBuffer();
            result.AppendTo(text);
            matches.Editor.Set(place, new JsonValue(text.Memory));
            return new MatchResult(Text: text.Memory);
        });
        matches.Notify(ref call);
        ReplyNumbers(ref call, matches, results);

        JsonNumber ResultFor(JsonPlace place) => operation(JsonNumber.Parse(place.Stored.Span), operand);
    }

    /// <summary>An integer above 63 bits is sent as a double.</summary>
    public static void ReplyNumber(ref RespOutput reply, ReadOnlySpan<byte> text)
    {
        if (StrictInteger.TryParse(text, out long integer)) reply.Integer(integer);
        else reply.Double(JsonNumber.Parse(text).Real);
    }

    private static bool TryKind(ref CommandCall call, JsonValue value, JsonKind kind)
    {
        var found = JsonText.KindOf(value.Text.Span);
        return (found == JsonKind.Integer ? JsonKind.Number : found) == kind
            || call.Fail($"WRONGTYPE wrong type of value - expected {JsonMatches.NameOf(kind)} but found {JsonMatches.NameOf(found)}");
    }

    /// <summary>RESP3 has an array of numbers for either syntax. RESP2 has JSON text.</summary>
    private static void ReplyNumbers(ref CommandCall call, JsonMatches matches, MatchResult?[] results)
    {
        if (call.Reply.Protocol == 3)
        {
            call.Reply.ArrayHeader(results.Length);
            foreach (var result in results)
            {
                if (result?.Text is { } number) ReplyNumber(ref call.Reply, number.Span);
                else call.Reply.Nil();
            }
        }
        else if (!matches.Path.IsLegacy)
        {
            var text = call.Keys.RentBuffer();
            text.Append((byte)'[');
            foreach (var result in results)
            {
                if (text.Length > 1) text.Append((byte)',');
                text.Append(result?.Text is { } number ? number.Span : "null"u8);
            }

            text.Append((byte)']');
            call.Reply.Bulk(text.Span);
        }
        else if (Array.FindLast(results, static result => result is not null) is { } last) last.WriteTo(ref call.Reply);
        else matches.FailWithout(ref call, JsonKind.Number);
    }
}
