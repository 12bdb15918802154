using System.Text;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Execution;

/// <summary>
/// One execution of a <see cref="DataCommand"/>: its arguments, the keys and the reply. A method whose name begins with Try writes the
/// error reply when it returns false.
/// </summary>
internal ref struct CommandCall
{
    public readonly CommandArguments Arguments;
    public readonly Keyspace Keys;
    public RespOutput Reply;

    private readonly ReplyBuffer _buffer;

    private CommandCall(CommandArguments arguments, Keyspace keys, int protocol, ReplyBuffer buffer)
    {
        Arguments = arguments;
        Keys = keys;
        Reply = new RespOutput(buffer, protocol);
        _buffer = buffer;
    }

    public static ReadOnlySpan<byte> WrongType => "WRONGTYPE Operation against a key holding the wrong kind of value"u8;

    public static ReadOnlySpan<byte> NotAnInteger => "ERR value is not an integer or out of range"u8;

    public readonly int Count => Arguments.Count;

    /// <summary>The command's name in lower case. It allocates, so it is meant for errors.</summary>
    public readonly string Name => Encoding.ASCII.GetString(Arguments[0]).ToLowerInvariant();

    public readonly ReadOnlySpan<byte> this[int index] => Arguments[index];

    /// <summary>Runs the command, appends its reply and stages what it has changed.</summary>
    public static void Run(DataCommand command, CommandArguments arguments, Keyspace keys, int protocol, ReplyBuffer reply)
    {
        var call = new CommandCall(arguments, keys, protocol, reply);
        command.Handler(ref call);
        call.Reply.Flush();
        ReplyBuffer.Admit(reply.Length);
        keys.EndCommand();
    }

    /// <summary>What a handler throws for a bug or a damaged key. It has changed nothing outside its <see cref="Keyspace"/>.</summary>
    internal static bool IsFault(Exception error) => error is InvalidDataException or ArgumentException or IndexOutOfRangeException
        or ArithmeticException or InvalidCastException or NullReferenceException or KeyNotFoundException;

    /// <inheritdoc cref="CommandArguments.Is"/>
    public readonly bool Is(int index, ReadOnlySpan<byte> word) => Arguments.Is(index, word);

    /// <summary>Writes the error, which begins with its code. Returns false, so that a Try method can end with it.</summary>
    public bool Fail(scoped ReadOnlySpan<byte> error)
    {
        Reply.Error(error);
        return false;
    }

    public bool Fail(string error) => Fail(Encoding.UTF8.GetBytes(error));

    public bool FailSyntax() => Fail("ERR syntax error"u8);

    public bool FailArity() => Fail($"ERR wrong number of arguments for '{Name}' command");

    public bool TryInteger(int index, out long value, scoped ReadOnlySpan<byte> error = default) =>
        StrictInteger.TryParse(this[index], out value) || Fail(error.IsEmpty ? NotAnInteger : error);

    public bool TryDouble(int index, out double value, scoped ReadOnlySpan<byte> error = default) =>
        DoubleText.TryParse(this[index], out value) || Fail(error.IsEmpty ? "ERR value is not a valid float"u8 : error);

    /// <summary>Opens the key that the argument names; see <see cref="Keyspace.Open"/>.</summary>
    public bool TryOpen(int index, KeyType type, out Collection collection)
    {
        collection = Keys.Open(this[index], type)!;
        return collection is not null || Fail(WrongType);
    }

    /// <summary>Looks up a key that must be a string or absent.</summary>
    public bool TryFindString(int index, out StoredKey key)
    {
        key = Keys.Measure(this[index], Keys.Find(this[index]));
        return key.Type == KeyType.String || Fail(WrongType);
    }

    /// <summary>Marks the place of an array whose length is not known yet.</summary>
    public int BeginArray()
    {
        Reply.Flush();
        return _buffer.Length;
    }

    /// <summary>Puts the header of an array before what was written since the mark. Inner arrays must end first.</summary>
    /// <param name="type">`*`, or in RESP3 `~` for a set and `%` for a map.</param>
    public void EndArray(int mark, long count, char type = '*')
    {
        Span<byte> header = stackalloc byte[StrictInteger.LengthMax + 3];
        header[0] = (byte)(Reply.Protocol == 3 ? type : '*');
        int length = 1 + StrictInteger.Format(Reply.Protocol == 2 && type == '%' ? 2 * count : count, header[1..]);
        "\r\n"u8.CopyTo(header[length..]);
        Reply.Flush();
        _buffer.Splice(mark, 0, header[..(length + 2)]);
    }

    /// <summary>Takes back what was written since <see cref="BeginArray"/>.</summary>
    public void DropReply(int mark)
    {
        Reply.Flush();
        _buffer.Truncate(mark);
    }
}
