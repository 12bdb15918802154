using Cluster.Server.Tests.Control.Health;

namespace Cluster.Server.Tests.Control.Restarts;

/// <summary>
/// Visits every state of nodes that want to stop, under the shipped verdict. Each may begin, give up, crash and return at any time. A node
/// answers a question at any moment between its beginning and its end. So a node that asks may hear "in service" from each one that has
/// been in service since it began, which covers all orders of the answers.
/// </summary>
/// <param name="shards">As for <see cref="ClusterHealthTests.Of"/>, with all replicas in service.</param>
internal sealed class Stoppers(string shards, bool announcesFirst)
{
    /// <summary>A node's state has six bits. From <see cref="Asking"/> on, the lower five are the others that it may have heard.</summary>
    private const int Bits = 6, Serving = 0, Crashed = 1, Stopped = 2, Cleared = 3, Asking = 32;

    private readonly string[] _words = shards.Split(' ');
    private readonly Dictionary<(int Node, int Heard), bool> _verdicts = [];

    private int Count => _words[0].Length;

    public (bool LosesMajority, int StoppedAtOnce, int States) Explore()
    {
        HashSet<int> seen = [0];
        Stack<int> open = new([0]);
        HashSet<int> stoppedSets = [];
        while (open.TryPop(out int state))
        {
            int stopped = NodesWhere(state, static own => own == Stopped);
            if (stoppedSets.Add(stopped) && _words.Any(word => LacksMajority(word, stopped)))
                return (true, int.PopCount(stopped), seen.Count);
            for (int node = 0; node < Count; node++)
                foreach (int own in StepsOf(node, Of(state, node)))
                    if (Listening(With(state, node, own)) is var next && seen.Add(next)) open.Push(next);
        }

        return (false, stoppedSets.Max(int.PopCount), seen.Count);
    }

    private static int Of(int state, int node) => (state >> (node * Bits)) & ((1 << Bits) - 1);

    private static int With(int state, int node, int own) => state + ((own - Of(state, node)) << (node * Bits));

    private static bool LacksMajority(string word, int stopped) =>
        2 * word.Where((letter, node) => letter != '.' && (stopped >> node & 1) == 0).Count() <= word.Count(letter => letter != '.');

    private int[] StepsOf(int node, int own) => own switch
    {
        Serving => [Asking, Crashed],
        Crashed or Stopped => [Serving],
        Cleared => [Stopped, Crashed],
        _ when MayBePermitted(node, own - Asking) => [Serving, Crashed, announcesFirst ? Stopped : Cleared],
        _ => [Serving, Crashed],
    };

    private int Listening(int state)
    {
        int inService = NodesWhere(state, announcesFirst ? static own => own == Serving : static own => own is not (Crashed or Stopped));
        for (int node = 0; node < Count; node++)
            if (Of(state, node) >= Asking) state |= (inService & ~(1 << node)) << (node * Bits);
        return state;
    }

    private int NodesWhere(int state, Func<int, bool> holds)
    {
        int nodes = 0;
        for (int node = 0; node < Count; node++) nodes |= holds(Of(state, node)) ? 1 << node : 0;
        return nodes;
    }

    private bool MayBePermitted(int node, int mayHaveHeard)
    {
        if (_verdicts.TryGetValue((node, mayHaveHeard), out bool known)) return known;
        var answers = Enumerable.Range(0, 1 << Count).Where(heard => (heard & ~mayHaveHeard) == 0);
        return _verdicts[(node, mayHaveHeard)] = answers.Any(heard => IsPermitted(node, heard));
    }

    private bool IsPermitted(int node, int heard)
    {
        char LetterOf(char placed, int other) => placed == '.' || (heard >> other & 1) == 1 ? placed : 's';
        var words = _words.Select(word => string.Concat(word.Select(LetterOf)));
        var health = ClusterHealthTests.Of(string.Join(' ', words));
        return health.WhyWaitToStop(health.Nodes[node].Id) is null;
    }
}
