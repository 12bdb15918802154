namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>Orders changes so that each comes after its predecessors. Those that precede each other form one group.</summary>
internal static class ChangeOrder
{
    /// <summary>Tarjan's algorithm for strongly connected components. It has its own stack, because a chain may be long.</summary>
    public static IEnumerable<List<RowChange>> GroupsOf(IEnumerable<RowChange> changes)
    {
        var visits = new Dictionary<RowChange, Visit>();
        var path = new Stack<Visit>();
        var open = new Stack<Visit>();
        foreach (var root in changes.Where(change => !visits.ContainsKey(change)))
        {
            Enter(root);
            while (path.TryPeek(out var visit))
            {
                if (visit.NextPredecessor < visit.Change.Predecessors.Count)
                {
                    var predecessor = visit.Change.Predecessors[visit.NextPredecessor++];
                    if (!visits.TryGetValue(predecessor, out var known)) Enter(predecessor);
                    else if (known.IsOpen) visit.Lowest = Math.Min(visit.Lowest, known.Number);
                    continue;
                }

                path.Pop();
                if (path.TryPeek(out var caller)) caller.Lowest = Math.Min(caller.Lowest, visit.Lowest);
                if (visit.Lowest == visit.Number) yield return Close(visit);
            }
        }

        void Enter(RowChange change)
        {
            var visit = new Visit(change, visits.Count) { Lowest = visits.Count };
            visits.Add(change, visit);
            path.Push(visit);
            open.Push(visit);
        }

        List<RowChange> Close(Visit first)
        {
            List<RowChange> group = [];
            while (first.IsOpen)
            {
                var member = open.Pop();
                member.IsOpen = false;
                group.Add(member.Change);
            }

            return group;
        }
    }

    private sealed class Visit(RowChange change, int number)
    {
        public RowChange Change => change;

        public int Number => number;

        /// <summary>The lowest number of an open visit that it leads to.</summary>
        public int Lowest { get; set; }

        public int NextPredecessor { get; set; }

        /// <summary>It is in no group yet.</summary>
        public bool IsOpen { get; set; } = true;
    }
}
