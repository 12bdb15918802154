using System.Text.Json;
using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>
/// Sends steps to one cell of one shard, each exactly once and in order. One batch is under way while the next is filled.
/// Steps between two cuts stay in one batch, and the shard stores the note of a batch's last cut with it. One thread.
/// </summary>
internal sealed class BatchWriter<TNote> : IDisposable where TNote : struct
{
    private readonly TargetLink _link;
    private readonly object[] _address;
    private readonly int _bytesAim;
    private Batch _filling = new(), _sent = new();
    private byte[] _sentHead = [];
    private long _number, _elements;
    private int _arguments;

    public BatchWriter(TargetCluster cluster, TargetShard shard, string token, int cell, int bytesAim = 0)
    {
        _link = new TargetLink(cluster) { Database = shard.Database };
        (_address, _bytesAim) = (["IMPORT.APPLY", shard.Tag, token, cell], bytesAim);
        var state = _link.Call("IMPORT.STATE", shard.Tag, cell);
        (_number, Note) = (state[1].Number, NoteIn(state));
    }

    /// <summary>What the next cut stores. At first it is the shard's.</summary>
    public TNote Note { get; set; }

    /// <summary>A writer whose steps must be committed before the next batch is sent. These links form no cycle.</summary>
    public BatchWriter<TNote>? After { get; set; }

    /// <summary>The sum of the replies so far.</summary>
    public long Counted { get; private set; }

    /// <param name="state">The reply of IMPORT.STATE.</param>
    public static TNote NoteIn(RespReply state) => state[2].Bytes is [] ? default : JsonSerializer.Deserialize<TNote>(state[2].Bytes);

    /// <summary>The caller writes the step's arguments and flushes them.</summary>
    /// <param name="elements">A measure of the shard's work.</param>
    public RespOutput Begin(ImportStep step, long elements = 1)
    {
        (_arguments, _elements) = (_arguments + 1 + step.Arguments, _elements + elements);
        var output = new RespOutput(_filling, protocol: 2);
        output.Bulk(step.Write(stackalloc byte[ImportStep.Bytes]));
        return output;
    }

    /// <summary>Before a large step, so that the buffer grows only once.</summary>
    public void Expect(int bytes) => _filling.GetSpan(bytes + 4096);

    public void Add(StepOptions options, int database, CommandArguments command)
    {
        var output = Begin(new ImportStep(options, database, command.Count), command.Count / 2);
        for (int i = 0; i < command.Count; i++) output.Bulk(command[i]);
        output.Flush();
    }

    public void Add(StepOptions options, int database, params ReadOnlySpan<object> command)
    {
        var output = Begin(new ImportStep(options, database, command.Length));
        foreach (object word in command) output.Bulk(RespChannel.BytesOf(word));
        output.Flush();
    }

    public void Cut()
    {
        _filling.Cuts.Add((_filling.Length, _arguments, Note));
        if (_filling.Length >= _bytesAim || _elements >= ValueEncoder.PartElementsMax) Send();
    }

    /// <summary>Only after a cut.</summary>
    public void Send()
    {
        if (_filling.Cuts.Count == 0) return;
        After?.Send();
        After?.Wait();
        After = null;
        Wait();
        (_sent, _filling, _arguments, _elements) = (_filling, _sent, 0, 0);
        _link.Send(_sentHead = HeadOf(0, _sent.Cuts.Count), _sent.Span);
        if (_sent.Length > KeptBytesMax) Wait();
    }

    /// <summary>Until what was sent is committed.</summary>
    public void Wait()
    {
        if (_sent.Cuts.Count == 0) return;
        Receive(_sentHead, 0, _sent.Cuts.Count);
        _sent.Cuts.Clear();
        _sent.Reset(2 * KeptBytesMax);
    }

    public void Dispose() => _link.Dispose();

    private int KeptBytesMax => 4 * _bytesAim;

    /// <summary>The cell's number counts cuts. So a late attempt of a batch is never taken for one of its halves.</summary>
    private byte[] HeadOf(int first, int end) => RespChannel.Encode(
        [.. _address, _number, _number + end - first, JsonSerializer.SerializeToUtf8Bytes(_sent.Cuts[end - 1].Note)],
        _sent.Cuts[end - 1].Arguments - (first == 0 ? 0 : _sent.Cuts[first - 1].Arguments));

    private ReadOnlySpan<byte> StepsOf(int first, int end) =>
        _sent.Span[(first == 0 ? 0 : _sent.Cuts[first - 1].End).._sent.Cuts[end - 1].End];

    /// <summary>A refused batch goes again in halves: its steps may pass a limit of time or memory only together.</summary>
    private void Receive(byte[] head, int first, int end)
    {
        var reply = _link.Receive(head, StepsOf(first, end));
        if (!reply.IsError)
        {
            (_number, Counted) = (_number + end - first, Counted + reply.Number);
            return;
        }

        if (reply.Code == RedisCode.Fenced) throw new ImportException(RedisError.TextOf(reply.Text));
        if (end - first == 1)
        {
            string answer = $"the cluster answers: {reply.Text.TrimEnd('.')}";
            bool isObstacle = FixedWording.CodeInImportStep(reply.Text) is not (RedisCode.None or RedisCode.Oom);
            throw isObstacle ? new ObstacleException(answer) : new ImportException(answer);
        }

        foreach (var (from, to) in (ReadOnlySpan<(int, int)>)[(first, (first + end) / 2), ((first + end) / 2, end)])
        {
            _link.Send(head = HeadOf(from, to), StepsOf(from, to));
            Receive(head, from, to);
        }
    }

    private sealed class Batch : ByteBuffer
    {
        public List<(int End, int Arguments, TNote Note)> Cuts { get; } = [];
    }
}
