namespace Cluster.Bench.Compare.Load;

/// <summary>Encodes its pipeline once, and overwrites only the numbers for each request.</summary>
internal sealed class RespClient : Client
{
    private readonly Work _work;
    private readonly byte[] _request;
    private readonly int _commandBytes;
    private readonly int[] _keyPlaces;
    private readonly int[] _randomPlaces;
    private readonly byte[] _wait;
    private int _replies;
    private int _succeeded;

    public RespClient(Connection connection, Work work, string[] wait) : base(connection)
    {
        string[] words = [.. work.Command.Split(' ').Select(word => word == "VALUE"
            ? new string('#', Work.Digits).PadRight(work.ValueBytes, 'v')
            : word.Replace("#", new string('#', Work.Digits)).Replace("?", new string('?', Work.Digits)))];
        byte[] command = Resp.Encode(words);
        (_work, _commandBytes) = (work, command.Length);
        (_keyPlaces, _randomPlaces) = (PlacesOf('#'), PlacesOf('?'));
        _wait = wait is not [] && work.Expected == Expected.Ok ? Resp.Encode(wait) : [];
        _request = [.. Enumerable.Repeat(command, work.Pipeline).SelectMany(bytes => bytes), .. _wait];

        int[] PlacesOf(char mark) =>
            [.. Enumerable.Range(0, command.Length).Where(at => command[at] == mark).Chunk(Work.Digits).Select(run => run[0])];
    }

    public override void Send(ReadOnlySpan<int> keys)
    {
        // A short pipeline uses the last commands, which the WAIT follows.
        var request = _request.AsSpan((_work.Pipeline - keys.Length) * _commandBytes);
        for (int i = 0; i < keys.Length; i++)
        {
            var command = request[(i * _commandBytes)..];
            foreach (int place in _keyPlaces) Work.WriteNumber(command[place..], keys[i]);
            foreach (int place in _randomPlaces) Work.WriteNumber(command[place..], Random.Shared.Next(_work.Keys));
        }

        (_replies, _succeeded) = (0, 0);
        Connection.Send(request);
    }

    public override int? TakeReplies(ReadOnlySpan<int> keys)
    {
        for (; _replies < keys.Length + Math.Sign(_wait.Length); _replies++)
        {
            var reply = Connection.Input[..Resp.Length(Connection.Input)];
            if (reply.IsEmpty) return null;
            bool isWait = _replies == keys.Length;
            bool isGood = isWait ? CountsReplica(reply) : IsExpected(reply, keys[_replies]);
            if (!isGood) NoteError(reply);
            if (isWait && !isGood) _succeeded = 0;
            if (!isWait && isGood) _succeeded++;
            Connection.Consume(reply.Length);
        }

        return _succeeded;
    }

    /// <summary>WAIT replies with the replicas. WAITAOF replies with 1 for its own disk, and then the replicas.</summary>
    private static bool CountsReplica(ReadOnlySpan<byte> reply) =>
        (reply.StartsWith("*2\r\n:1\r\n"u8) ? reply[8..] : reply) is [(byte)':', ..] count && Resp.Count(count) > 0;

    private bool IsExpected(ReadOnlySpan<byte> reply, int key) => _work.Expected switch
    {
        Expected.Ok => reply.SequenceEqual("+OK\r\n"u8),
        Expected.Value => reply[0] == '$' && Resp.Count(reply) >= 0 && _work.IsValueOf(key, Resp.Content(reply)),
        Expected.Integer => reply[0] == ':',
        Expected.Text => reply[0] == '$' && Resp.Count(reply) >= 0,
        _ => reply[0] == '*' && Resp.Count(reply) > 0,
    };
}
