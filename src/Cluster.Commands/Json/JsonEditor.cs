namespace Cluster.Commands.Json;

/// <summary>
/// Changes a document, and notes each change for the feed. A change within flat text writes that text again, and spreads it if it has
/// become too large. Every place must be of the document's current version.
/// </summary>
internal readonly struct JsonEditor(StoredJson document)
{
    /// <summary>Up to this size a command's notes may repeat a value, although the document is smaller.</summary>
    private const int RepeatedBytesMin = 4096;

    private SpreadValues Spread => document.Spread;

    public void Set(JsonPlace place, JsonValue value)
    {
        CheckDepth(place.Depth, value);
        if (place.IsSpread) Put(place, value.Text, value.Text.Length - Spread.Free(place.Stored.Span));
        else Splice(place, 0, place.Stored.Length, value.Text.Span);
        if (Note(NoteCode.JsonSet, place) is { } note) EndSet(note, place, value.Text.Span);
    }

    /// <summary>The object must lack that name.</summary>
    public void AddMember(JsonPlace target, ReadOnlyMemory<byte> name, JsonValue value)
    {
        CheckDepth(target.Depth + 1, value);
        var comma = IsEmpty(target) ? default : ","u8;
        if (target.IsSpread)
        {
            Spread.SetMember(target.Stored.Span, number: null, name.Span, Spread.Store(value.Text).Span);
            Grown(comma.Length + name.Length + "\"\":".Length + value.Text.Length);
        }
        else
        {
            Splice(target, target.Stored.Length - 1, 0, [.. comma, (byte)'"', .. name.Span, .. "\":"u8, .. value.Text.Span]);
        }

        Note(NoteCode.JsonSet, new JsonPlace(target, value.Text, target.Version) { Name = name })?.Add(value.Text.Span);
    }

    /// <summary>Removes a member or an element.</summary>
    public void Remove(JsonPlace place)
    {
        var parent = place.Parent!;
        if (!place.IsMember) RemoveElements(parent, place.Index, 1);
        else if (parent.IsSpread) Grown(-Spread.RemoveMember(parent.Stored.Span, place.Index) - (IsEmpty(parent) ? 0 : 1));
        else
        {
            int start = place.Offset - parent.Offset;
            Cut(parent, start - place.Name.Length - "\"\":".Length, start + place.Stored.Length);
        }

        // Some servers delete the key if JSON.DEL empties the root, and others keep it.
        if (place.Depth > 1 || !document.Collection.Notes.IsOn || !IsEmpty(document.Root)) Note(NoteCode.JsonDel, place);
        else if (Note(NoteCode.JsonSet, document.Root) is { } note) EndSet(note, document.Root, place.IsMember ? "{}"u8 : "[]"u8);
    }

    /// <param name="index">From 0 to the array's length.</param>
    public void Insert(JsonPlace array, long index, JsonValue[] values)
    {
        long length = document.LengthOf(array);
        foreach (var value in values) CheckDepth(array.Depth + 1, value);
        if (array.IsSpread)
        {
            for (int i = 0; i < values.Length; i++)
                Spread.WriteAt(array.Stored.Span, index + i, Spread.Store(values[i].Text).Span, replaces: false);
            Grown(values.Sum(static value => value.Text.Length + 1L) - (length == 0 ? 1 : 0));
        }
        else
        {
            var text = new ByteBuffer();
            foreach (var value in values)
            {
                if (index > 0 || text.Length > 0) text.Append((byte)',');
                text.Append(value.Text.Span);
            }

            if (index == 0 && length > 0) text.Append((byte)',');
            Splice(array, index == 0 ? 1 : ChildAt(array, index - 1).End, 0, text.Span);
        }

        if (Note(index == length ? NoteCode.JsonArrAppend : NoteCode.JsonArrInsert, array) is not { } note) return;
        if (index < length) note.Add(index);
        foreach (var value in values) note.Add(value.Text.Span);
    }

    /// <summary>Keeps a range of elements, which must not be empty.</summary>
    public void Trim(JsonPlace array, long first, long count)
    {
        long length = document.LengthOf(array);
        if (count == length) return;
        RemoveElements(array, first + count, length - first - count);
        RemoveElements(document.Refresh(array)!, 0, first);
        Note(NoteCode.JsonArrTrim, array)?.Add(first).Add(first + count - 1);
    }

    /// <param name="added">A string with its quotes.</param>
    public void AppendToString(JsonPlace target, ReadOnlySpan<byte> added)
    {
        if (target.IsSpread)
        {
            Spread.AppendToString(target.Stored.Span, added[1..^1]);
            Grown(added.Length - 2);
        }
        else
        {
            Splice(target, target.Stored.Length - 1, 0, added[1..^1]);
        }

        Note(NoteCode.JsonStrAppend, target)?.Add(added);
    }

    /// <summary>Applies a merge patch (RFC 7396).</summary>
    public void Merge(JsonPlace target, JsonValue patch)
    {
        var text = patch.Text.Span;
        if (text[0] != '{' || target.Kind != JsonKind.Object)
        {
            Set(target, WithoutNulls(patch));
            return;
        }

        CheckDepth(target.Depth, patch);
        document.Keys.Spend(text.Length / 64);
        for (var child = new JsonChildren(); child.MoveNext(text);)
        {
            target = document.Refresh(target)!;
            var value = new JsonValue(patch.Text[child.Value]);
            var member = document.Member(target, patch.Text[child.Name]);
            bool removes = JsonText.KindOf(value.Text.Span) == JsonKind.Null;
            if (member is not null && removes) Remove(member);
            else if (member is not null) Merge(member, value);
            else if (!removes) AddMember(target, patch.Text[child.Name], WithoutNulls(value));
        }
    }

    private static void CheckDepth(int around, JsonValue value)
    {
        if (around + value.Depth > JsonParser.DepthMax) throw new CommandLimitException(JsonParser.PastLimit);
    }

    private static JsonChildren ChildAt(JsonPlace flat, long index)
    {
        var child = new JsonChildren();
        for (; index >= 0; index--) child.MoveNext(flat.Stored.Span);
        return child;
    }

    /// <summary>Servers read escapes in paths differently, so a feed names no place below a member that needs them.</summary>
    private static JsonPlace NearestPlain(JsonPlace place)
    {
        if (place.Parent is null) return place;
        var above = NearestPlain(place.Parent);
        bool isPlain = !place.IsMember || (!place.Name.IsEmpty && !place.Name.Span.Contains((byte)'\\'));
        return above == place.Parent && isPlain ? place : above;
    }

    private JsonValue WithoutNulls(JsonValue patch)
    {
        if (patch.Text.Span[0] != '{' || patch.Text.Span.IndexOf(":null"u8) < 0) return patch;
        var text = new ByteBuffer();
        AppendWithoutNulls(patch.Text.Span, text);
        return patch with { Text = text.Memory };
    }

    private void AppendWithoutNulls(ReadOnlySpan<byte> patch, ByteBuffer to)
    {
        document.Keys.Spend(1 + patch.Length / 64);
        to.Append((byte)'{');
        int start = to.Length;
        for (var child = new JsonChildren(); child.MoveNext(patch);)
        {
            var kind = JsonText.KindOf(patch[child.Value]);
            if (kind == JsonKind.Null) continue;
            if (to.Length > start) to.Append((byte)',');
            to.Append(patch[child.Start..(kind == JsonKind.Object ? child.ValueStart : child.End)]);
            if (kind == JsonKind.Object) AppendWithoutNulls(patch[child.Value], to);
        }

        to.Append((byte)'}');
    }

    private bool IsEmpty(JsonPlace container) => container.IsSpread ? document.LengthOf(container) == 0 : container.Stored.Length == 2;

    private void Grown(long bytes) => document.Save(document.Root.Stored, bytes);

    private void RemoveElements(JsonPlace array, long index, long count)
    {
        if (count == 0) return;
        if (!array.IsSpread)
        {
            Cut(array, ChildAt(array, index).Start, ChildAt(array, index + count - 1).End);
            return;
        }

        var (first, length) = Spread.RangeOf(array.Stored.Span);
        long commas = count == length ? count - 1 : count;
        Grown(-Spread.Remove(array.Stored.Span, first + index, count) - commas);
    }

    /// <summary>Removes whole members or elements from flat text, with one comma beside them.</summary>
    private void Cut(JsonPlace container, int start, int end)
    {
        if (start > 1) start--;
        else if (end < container.Stored.Length - 1) end++;
        Splice(container, start, end - start, default);
    }

    /// <param name="at">Counts from the start of the flat value.</param>
    private void Splice(JsonPlace place, int at, int removed, ReadOnlySpan<byte> inserted)
    {
        var holder = place.Holder;
        var old = holder.Stored.Span;
        at += place.Offset;
        Put(holder, (byte[])[.. old[..at], .. inserted, .. old[(at + removed)..]], inserted.Length - removed);
    }

    private void Put(JsonPlace holder, ReadOnlyMemory<byte> text, long growth)
    {
        if (document.Bytes + growth > JsonParser.BytesMax) throw new CommandLimitException(JsonParser.PastLimit);
        document.Keys.Spend(2 + text.Length / 256);
        var stored = Spread.Store(text);
        if (holder.IsMember) Spread.SetMember(holder.Parent!.Stored.Span, holder.Index, holder.Name.Span, stored.Span);
        else if (holder.Parent is { } array) Spread.WriteAt(array.Stored.Span, holder.Index, stored.Span, replaces: true);
        document.Save(holder.Parent is null ? stored : document.Root.Stored, growth);
    }

    /// <summary>After a change: begins its item with the path. Returns null if the caller has nothing to add.</summary>
    private NoteWriter? Note(NoteCode code, JsonPlace place)
    {
        if (!document.Collection.Notes.IsOn) return null;
        var named = NearestPlain(place);
        var path = new ByteBuffer();
        named.AppendPath(path);
        var note = document.Collection.Notes.Begin(named == place ? code : NoteCode.JsonSet)!.Add(path.Span);
        if (named == place) return note;
        // Many changes would each repeat the value above them. Beyond the document's size it is cheaper to note that once.
        bool isTooLong = note.HasOverflowed || note.Bytes.Length > Math.Max(document.Bytes, RepeatedBytesMin);
        if (isTooLong) document.Collection.Notes.IsReplaced = true;
        else EndSet(note, named, document.TextOf(document.Refresh(named)!).Span);
        return null;
    }

    /// <summary>Some servers remove the expiry time when the root is set.</summary>
    private void EndSet(NoteWriter note, JsonPlace place, ReadOnlySpan<byte> text)
    {
        note.Add(text);
        long expiresAt = document.Collection.ExpiresAt;
        if (place.Parent is null && expiresAt != 0) ElementNotes.Expiry(note, document.Keys, expiresAt);
    }
}
