using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Well-behaved clients that each write their own registers in turn. They retry after a definite rejection, and at the next node after a
/// closed connection. Unknown outcomes are counted and also retried, since each key has one writer. Any other error fails the load.
/// </summary>
internal sealed class RetryingLoad : ClientLoad
{
    private const int Connections = 6;
    private const int KeysEach = 16;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(2);

    private readonly string _prefix;
    private readonly int[,] _values = new int[Connections, KeysEach];
    private readonly int[] _numbers = new int[Connections];
    private readonly bool[] _isInDoubt = new bool[Connections];
    private int _refusals;
    private int _unknown;

    public RetryingLoad(IEnumerable<int> ports, string prefix) : base(ports, Pace)
    {
        _prefix = prefix;
        Begin(Connections);
    }

    public int Refusals => Volatile.Read(ref _refusals);

    public int Unknown => Volatile.Read(ref _unknown);

    public Task StopAsync() => EndAsync();

    /// <summary>Checks that each register has its last acknowledged value, or that of a final write with an unknown outcome.</summary>
    public async Task VerifyAsync(RespClient client)
    {
        for (int connection = 0; connection < Connections; connection++)
        {
            for (int key = 0; key < KeysEach; key++)
            {
                if (_values[connection, key] == 0) continue;
                var reply = await client.AnswerAsync("GET", KeyOf(connection, key));
                int number = _numbers[connection];
                if (_isInDoubt[connection] && key == number % KeysEach && reply.Text == $"{number + 1}") continue;
                Assert.Equal($"{_values[connection, key]}", reply.Text);
            }
        }
    }

    /// <summary>Only an acknowledgement advances the number, so a write in flight on a broken connection is resent unchanged.</summary>
    protected override async Task RoundAsync(int connection, RespClient client)
    {
        int key = _numbers[connection] % KeysEach;
        string value = $"{_numbers[connection] + 1}";
        bool wasInDoubt = _isInDoubt[connection];
        _isInDoubt[connection] = true; // also if the connection breaks
        var reply = await client.CallAsync("SET", KeyOf(connection, key), value);
        _isInDoubt[connection] = reply.IsUnknownOutcome || (wasInDoubt && !reply.IsOk);
        if (reply.IsOk)
        {
            _values[connection, key] = ++_numbers[connection];
            NoteAcknowledged();
        }
        else if (reply.IsDefiniteRefusal) Interlocked.Increment(ref _refusals);
        else if (reply.IsUnknownOutcome) Interlocked.Increment(ref _unknown);
        else throw new InvalidOperationException($"SET {KeyOf(connection, key)} {value}: {reply}");
    }

    private string KeyOf(int connection, int key) => $"{_prefix}:{connection}:{key}";
}
