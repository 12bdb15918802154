using Cluster.Storage.Keys.Operations;
using static Cluster.Commands.Requests.KeyOptions;
using static Cluster.Commands.Requests.KeyReply;

namespace Cluster.Commands.Requests;

/// <summary>Carries out string and expiry commands.</summary>
internal static class KeyRequests
{
    public static ReadOnlySpan<byte> TooLong => "ERR string exceeds maximum allowed size (64 MiB, or 536870912 bits)"u8;

    /// <summary>The handler of a command that has a parser.</summary>
    internal static void Handle(ref CommandCall call, RequestParser parser, KeyPositions positions)
    {
        var request = parser(call.Arguments);
        if (request.Error is not null) call.Fail(request.Error);
        else if (!positions.IsSingle) RunForEachKey(ref call, request, positions.Step);
        else if (request.RepliesWithInteger) call.Reply.Integer(Run(call.Keys, request).Kind == Shape.Ok ? 1 : 0);
        else Write(ref call, Run(call.Keys, request));
    }

    public static KeyReply Run(Keyspace keys, scoped in KeyRequest request)
    {
        var stored = keys.Find(request.Key);
        if (request.Action is KeyAction.TimeToLive or KeyAction.Expire or KeyAction.Persist || request.HasAny(KeepExpiry))
            stored = stored with { ExpiresAt = keys.ExpiryOf(request.Key, stored) };
        return request.Action switch
        {
            KeyAction.Exists => Integer(stored.Exists ? 1 : 0),
            KeyAction.Delete => Integer(Delete(keys, request.Key) ? 1 : 0),
            KeyAction.TimeToLive => Integer(TimeLeft(keys, request, stored)),
            KeyAction.Expire => Integer(Expire(keys, request, stored) ? 1 : 0),
            KeyAction.Persist => Integer(SetExpiry(keys, request.Key, stored, at: 0) ? 1 : 0),
            KeyAction.Set when stored.Type == KeyType.String || !request.HasAny(ReturnOld) => Set(keys, request, stored),
            KeyAction.Get when stored.Type != KeyType.String && request.HasAny(AnyType) => Nil,
            _ when stored.Type != KeyType.String => Error(CommandCall.WrongType),
            KeyAction.Length => Integer(keys.Measure(request.Key, stored).Length),
            KeyAction.Increment => Increment(keys, request, stored),
            KeyAction.Append => Overwrite(keys, request, stored, at: null, "append"u8),
            KeyAction.SetRange when request.Value.IsEmpty => Integer(keys.Measure(request.Key, stored).Length),
            KeyAction.SetRange => Overwrite(keys, request, stored, request.Number, "setrange"u8),
            KeyAction.GetExpire when stored.Exists && request.HasAny(Expires) && request.Number == 0 =>
                Error(request.HasAny(NotANumber) ? CommandCall.NotAnInteger : "ERR invalid expire time in 'getex' command"u8),
            _ => Get(keys, request, stored),
        };
    }

    private static void RunForEachKey(ref CommandCall call, scoped KeyRequest request, int step)
    {
        if (request.Action == KeyAction.Get) call.Reply.ArrayHeader(call.Count - 1);
        long sum = 0;
        for (int i = 1; i < call.Count; i += step)
        {
            var reply = Run(call.Keys, request with { Key = call[i], Value = step > 1 ? call[i + 1] : default });
            if (request.Action == KeyAction.Get) Write(ref call, reply);
            sum += reply.Number;
        }

        if (request.Action != KeyAction.Get) Write(ref call, request.Action == KeyAction.Set ? Ok : Integer(sum));
    }

    private static void Write(ref CommandCall call, scoped KeyReply reply)
    {
        if (reply.Kind == Shape.Ok) call.Reply.Ok();
        else if (reply.Kind == Shape.Nil) call.Reply.Nil();
        else if (reply.Kind == Shape.Integer) call.Reply.Integer(reply.Number);
        else if (reply.Kind == Shape.Bulk) call.Reply.Bulk(reply.Bytes);
        else call.Fail(reply.Bytes);
    }

    private static KeyReply Get(Keyspace keys, scoped in KeyRequest request, StoredKey stored)
    {
        if (!stored.Exists) return request.Action == KeyAction.GetRange ? Bulk([]) : Nil;
        var text = new StoredString(keys, request.Key, stored);
        var (offset, length) = request.RangeIn(text.Length);
        var value = StoredString.Borrow(keys, text, offset, length);
        if (request.Action == KeyAction.GetDelete) Delete(keys, request.Key);
        if (request.Action == KeyAction.GetExpire) SetExpiry(keys, request.Key, stored, keys.Staged.ExpiryOf(request.Number));
        return Bulk(value);
    }

    private static KeyReply Set(Keyspace keys, scoped in KeyRequest request, StoredKey stored)
    {
        if (request.HasAny(Expires) && request.Number == 0) return Error("ERR invalid expire time in 'set' command"u8);
        if (request.Condition.ErrorFor(stored) is { IsEmpty: false } error) return Error(error);
        bool isMet = request.Condition.IsMet(keys, request.Key, stored);
        var old = request.HasAny(ReturnOld) ? Get(keys, request, stored) : Nil;
        if (!isMet || request.HasAny(stored.Exists ? IfAbsent : IfPresent)) return old;
        keys.SetString(request.Key, request.Value, request.HasAny(KeepExpiry) ? stored.ExpiresAt : keys.Staged.ExpiryOf(request.Number));
        keys.Notify(KeyEvent.String, "set"u8, request.Key);
        if (request.HasAny(Expires)) keys.Notify(KeyEvent.Generic, "expire"u8, request.Key);
        return request.HasAny(ReturnOld) ? old : Ok;
    }

    private static KeyReply Increment(Keyspace keys, scoped in KeyRequest request, StoredKey stored)
    {
        long old = 0, by = request.Number;
        bool isInteger = !stored.Exists || (stored.Length <= StrictInteger.LengthMax
            && StrictInteger.TryParse(keys.Staged.Borrow(request.Key, 0, stored.Length), out old));
        if (!isInteger) return Error(CommandCall.NotAnInteger);
        if (by < 0 ? old < long.MinValue - by : old > long.MaxValue - by) return Error("ERR increment or decrement would overflow"u8);
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        keys.Staged.Put(request.Key, text[..StrictInteger.Format(old + by, text)], tag: 0, stored.ExpiresAt);
        keys.Notify(KeyEvent.String, "incrby"u8, request.Key);
        return Integer(old + by);
    }

    private static KeyReply Overwrite(Keyspace keys, scoped in KeyRequest request, StoredKey stored, long? at, ReadOnlySpan<byte> name)
    {
        var text = new StoredString(keys, request.Key, stored);
        long offset = at ?? text.Length;
        if (offset < 0) return Error("ERR offset is out of range"u8);
        if (offset > KeyOperationFormat.ValueBytesMax - request.Value.Length) return Error(TooLong);
        int length = Math.Max(text.Length, (int)offset + request.Value.Length);
        keys.Staged.Admit(request.Key, length);
        text.Write((int)offset, request.Value);
        keys.Notify(KeyEvent.String, name, request.Key);
        return Integer(length);
    }

    private static bool Delete(Keyspace keys, ReadOnlySpan<byte> key)
    {
        if (!keys.Delete(key)) return false;
        keys.Notify(KeyEvent.Generic, "del"u8, key);
        return true;
    }

    private static long TimeLeft(Keyspace keys, in KeyRequest request, StoredKey stored) =>
        stored.Exists ? ExpiryTimes.Show(keys, stored.ExpiresAt, request.Options) : -2;

    private static bool Expire(Keyspace keys, in KeyRequest request, StoredKey stored)
    {
        long at = Math.Max(1, keys.Staged.ExpiryOf(request.Number));
        return stored.Exists && ExpiryTimes.Allows(request.Options, stored.ExpiresAt, at) && SetExpiry(keys, request.Key, stored, at);
    }

    /// <summary>A past time deletes the key, and 0 removes its expiry. Returns false if there was none to remove.</summary>
    internal static bool SetExpiry(Keyspace keys, ReadOnlySpan<byte> key, StoredKey stored, long at)
    {
        if (at == 0 && stored.ExpiresAt == 0) return false;
        if (at != 0 && at <= keys.Staged.ClusterTime) return Delete(keys, key);
        if (KeyTags.HasFieldExpiry(stored.Tag) && keys.Peek(key) is { } hash)
        {
            (hash.ExpiresAt, hash.IsChanged) = (at, true);
            keys.EndPeek(hash);
        }
        else if (stored.Type == KeyType.String) new StoredString(keys, key, stored).SetExpiry(at);
        else
        {
            keys.Staged.Rewrite(key, stored.Length, at);
            if (at == 0) keys.Note.Begin(NoteCode.Persist, key);
            else keys.Note.Begin(NoteCode.PExpireAt, key)?.Add(Dump.DumpFormat.MillisOf(keys, at));
        }

        keys.Notify(KeyEvent.Generic, at == 0 ? "persist"u8 : "expire"u8, key);
        return true;
    }
}
